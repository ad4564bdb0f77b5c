// SPDX-License-Identifier: Apache-2.0
// The address that Java reads in a host, and the decision of StandardAuthorizer for a client: see topicfs.c.
package acl_hosts;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.controller.AclControlManager;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;

public class Kafka {
    private static final ResourcePattern TOPIC = new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL);
    private static final String OCTET = "(25[0-5]|2[0-4]\\d|[01]?\\d?\\d)";

    // Java looks up what is no literal. It never does for text in brackets, or for four decimal octets.
    private static String address(String host) {
        boolean isSix = host.contains(":");
        if (!isSix && !host.matches(OCTET + "(\\." + OCTET + "){3}"))
            return "refused";
        try {
            String literal = isSix && !host.startsWith("[") ? "[" + host + "]" : host;
            return HexFormat.of().formatHex(InetAddress.getByName(literal).getAddress());
        } catch (UnknownHostException refusal) {
            return "refused";
        }
    }

    private static boolean controllerTakes(AclBinding binding) throws Exception {
        Method validate = AclControlManager.class.getDeclaredMethod("validateNewAcl", AclBinding.class, boolean.class);
        validate.setAccessible(true);
        try {
            validate.invoke(null, binding, true);
            return true;
        } catch (InvocationTargetException failure) {
            if (failure.getCause() instanceof ApiException)
                return false;
            throw failure;
        }
    }

    public static String answer(byte[][] fields) throws Exception {
        if (new String(fields[0], UTF_8).equals("address"))
            return address(new String(fields[1], UTF_8));
        try (Metrics metrics = new Metrics(); StandardAuthorizer authorizer = new StandardAuthorizer()) {
            authorizer.configure(Map.of());
            authorizer.withPluginMetrics(new PluginMetricsImpl(metrics, Map.of()));
            for (int i = 2; i < fields.length; i += 2) {
                AclBinding binding = new AclBinding(TOPIC, new AccessControlEntry("User:ann", new String(fields[i + 1], UTF_8),
                    AclOperation.READ, AclPermissionType.valueOf(new String(fields[i], UTF_8))));
                if (!controllerTakes(binding))
                    return "refused";
                authorizer.addAcl(new Uuid(1, i), StandardAcl.fromAclBinding(binding));
            }
            authorizer.completeInitialLoad();
            RequestContext client = new RequestContext(new RequestHeader(ApiKeys.FETCH, (short) 12, "", 0), "",
                InetAddress.getByAddress(fields[1]), new KafkaPrincipal("User", "ann"), new ListenerName("users"),
                SecurityProtocol.SASL_SSL, ClientInformation.EMPTY, false);
            return authorizer.authorize(client, List.of(new Action(AclOperation.READ, TOPIC, 1, false, false))).get(0).name();
        }
    }
}
