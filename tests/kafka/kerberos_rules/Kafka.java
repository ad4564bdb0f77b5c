// SPDX-License-Identifier: Apache-2.0
// The user that name rules make of a Kerberos principal.
package kerberos_rules;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.List;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;

public class Kafka {
    public static String answer(byte[][] fields) {
        KerberosShortNamer namer;
        try {
            List<?> rules = (List<?>) ConfigDef.parseType("rules", new String(fields[0], UTF_8), ConfigDef.Type.LIST);
            namer = KerberosShortNamer.fromUnparsedRules("EXAMPLE.COM", rules.stream().map(String::valueOf).toList());
        } catch (IllegalArgumentException refusal) {
            return "refused";
        }
        try {
            return "User:" + namer.shortName(KerberosName.parse(new String(fields[1], UTF_8)));
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException noName) {
            return "client refused";
        }
    }
}
