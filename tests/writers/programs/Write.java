// SPDX-License-Identifier: Apache-2.0

import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;

/** Writes a payload through a BufferedOutputStream. See ../README.md. */
class Write {
    static void main(String[] arguments) throws IOException {
        String how = arguments[0];
        var file = how.equals("inherited") ? new FileOutputStream(FileDescriptor.out)
                                           : new FileOutputStream(arguments[1], !how.equals("replace"));
        System.err.println("pause");
        System.in.read();
        try (var payload = new FileInputStream(arguments[2]); var out = new BufferedOutputStream(file)) {
            for (byte next : payload.readAllBytes()) {
                out.write(next);
            }
            if (how.equals("sync")) {
                out.flush();
                file.getFD().sync();
            }
        }
    }
}
