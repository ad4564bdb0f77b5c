// SPDX-License-Identifier: Apache-2.0
// Reads each FOLDER/FILE with parquet-hadoop, and writes its rows to FOLDER.java as lines of JSON. A group is an array with an
// array of values for each field. Values are physical, and bytes are in hex.
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.StringJoiner;
import java.util.stream.Stream;
import org.apache.parquet.ParquetReadOptions;
import org.apache.parquet.conf.PlainParquetConfiguration;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.example.data.simple.convert.GroupRecordConverter;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.io.ColumnIOFactory;
import org.apache.parquet.io.LocalInputFile;

public class PrintRows {
    static String value(Group group, int field, int index) {
        var type = group.getType().getType(field);
        if (!type.isPrimitive()) return json(group.getGroup(field, index));
        return switch (type.asPrimitiveType().getPrimitiveTypeName()) {
            case BINARY, FIXED_LEN_BYTE_ARRAY -> '"' + HexFormat.of().formatHex(group.getBinary(field, index).getBytes()) + '"';
            case FLOAT -> Double.toString(group.getFloat(field, index));
            default -> group.getValueToString(field, index);
        };
    }

    static String json(Group group) {
        var fields = new StringJoiner(",", "[", "]");
        for (int field = 0; field < group.getType().getFieldCount(); field++) {
            var values = new StringJoiner(",", "[", "]");
            for (int i = 0; i < group.getFieldRepetitionCount(field); i++) values.add(value(group, field, i));
            fields.add(values.toString());
        }
        return fields.toString();
    }

    public static void main(String[] files) throws Exception {
        var options = ParquetReadOptions.builder(new PlainParquetConfiguration()).usePageChecksumVerification().build();
        for (String file : files) {
            try (var reader = ParquetFileReader.open(new LocalInputFile(Path.of(file)), options);
                 var out = new PrintWriter(Path.of(file).getParent() + ".java")) {
                var schema = reader.getFileMetaData().getSchema();
                for (var pages = reader.readNextRowGroup(); pages != null; pages = reader.readNextRowGroup()) {
                    var rows = new ColumnIOFactory().getColumnIO(schema).getRecordReader(pages, new GroupRecordConverter(schema));
                    // All rows are read first. In 1.18.0 getBytes() of a fixed value moves the reader's own position,
                    // whichever program wrote the file.
                    for (Group row : Stream.generate(rows::read).limit(pages.getRowCount()).toList()) out.println(json(row));
                }
            }
        }
    }
}
