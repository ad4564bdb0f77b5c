// SPDX-License-Identifier: Apache-2.0
// A share consumer that passes each job to an HTTP service, and releases it if that fails: QueueWorker BOOTSTRAP URL
import java.io.IOException;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class QueueWorker {
    static AcknowledgeType call(String url) {
        try (var answer = URI.create(url).toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
            answer.readAllBytes();
            return AcknowledgeType.ACCEPT;
        } catch (IOException error) {
            return AcknowledgeType.RELEASE;
        }
    }

    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "group.id", "crew",
            "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (true) {
                for (var job : consumer.poll(Duration.ofSeconds(1))) {
                    AcknowledgeType outcome = call(arguments[1] + job.value());
                    consumer.acknowledge(job, outcome);
                    System.out.println(outcome.name() + " " + job.value() + " " + job.deliveryCount().orElseThrow());
                }
            }
        }
    }
}
