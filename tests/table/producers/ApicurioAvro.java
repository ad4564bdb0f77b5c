// SPDX-License-Identifier: Apache-2.0
// Apicurio's conversion from Connect to Avro. Its own converter speaks only Apicurio's API, so this one registers the schemas.
import com.fasterxml.jackson.databind.ObjectMapper;
import io.apicurio.registry.utils.converter.avro.AvroData;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.Map;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.storage.Converter;

public class ApicurioAvro implements Converter {
    final AvroData data = new AvroData(100);
    final ObjectMapper json = new ObjectMapper();
    String address;

    public void configure(Map<String, ?> settings, boolean isKey) {
        address = settings.get("schema.registry.url") + "/subjects/%s-" + (isKey ? "key" : "value") + "/versions";
    }

    int register(String topic, String schema) throws IOException {
        var call = URI.create(address.formatted(topic)).toURL().openConnection();
        call.setDoOutput(true);
        call.setRequestProperty("Content-Type", "application/json");
        json.writeValue(call.getOutputStream(), Map.of("schema", schema));
        return json.readTree(call.getInputStream()).get("id").asInt();
    }

    public byte[] fromConnectData(String topic, Schema schema, Object value) {
        if (value == null) return null;
        var avro = data.fromConnectSchema(schema);
        var out = new ByteArrayOutputStream();
        try {
            out.write(ByteBuffer.allocate(5).putInt(1, register(topic, avro.toString())).array());
            new GenericDatumWriter<>(avro).write(data.fromConnectData(schema, value), EncoderFactory.get().directBinaryEncoder(out, null));
        } catch (IOException problem) {
            throw new UncheckedIOException(problem);
        }
        return out.toByteArray();
    }

    public SchemaAndValue toConnectData(String topic, byte[] value) {
        throw new UnsupportedOperationException();
    }
}
