// SPDX-License-Identifier: Apache-2.0
// Follow ADDRESSES TOKEN-FILE prints the three partitions of orders, and renews its token from the file. A refused login ends it.
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Follow implements AuthenticateCallbackHandler {
    private static Path tokenFile;

    record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs) implements OAuthBearerToken {}

    public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {}

    public void close() {}

    public void handle(Callback[] callbacks) throws IOException {
        long now = System.currentTimeMillis();
        for (Callback callback : callbacks)
            if (callback instanceof OAuthBearerTokenCallback wanted)
                wanted.token(new Token(Files.readString(tokenFile).strip(), Set.of(), now + 10000, "ann", now));
    }

    public static void main(String[] arguments) {
        tokenFile = Path.of(arguments[1]);
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "security.protocol", "SASL_PLAINTEXT",
            "sasl.mechanism", "OAUTHBEARER", "sasl.jaas.config", OAuthBearerLoginModule.class.getName() + " required;",
            "sasl.login.callback.handler.class", Follow.class, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(Stream.of(0, 1, 2).map(number -> new TopicPartition("orders", number)).toList());
            while (true)
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(record.value()));
        }
    }
}
