// SPDX-License-Identifier: Apache-2.0
// LogIn BOOTSTRAP KEYTAB PRINCIPAL...: each principal writes until it has logged in a second time on one connection.
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class LogIn {
    static boolean hasLoggedInAgain(KafkaProducer<String, String> producer) {
        return producer.metrics().values().stream().anyMatch(
            metric -> metric.metricName().name().equals("successful-reauthentication-total") && (double) metric.metricValue() > 0);
    }

    public static void main(String[] arguments) throws InterruptedException {
        for (int i = 2; i < arguments.length; i++) {
            String jaas = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"%s\" principal=\"%s\";";
            Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "security.protocol", "SASL_PLAINTEXT",
                "sasl.kerberos.service.name", "kafka", "sasl.jaas.config", jaas.formatted(arguments[1], arguments[i]),
                "enable.idempotence", false, "linger.ms", 100);
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                do
                    producer.send(new ProducerRecord<>("java", "record")).get();
                while (!hasLoggedInAgain(producer));
                System.out.println("written");
            } catch (ExecutionException refusal) {
                System.out.println(refusal.getCause().getClass().getSimpleName());
            }
        }
    }
}
