/* SPDX-License-Identifier: Apache-2.0 */
/* Node keys of who may come in. Included by config_rows.c. */
LISTENER_TEXT(LIST, "sasl.enabled.mechanisms", SASL_PASSWORDS,
              SASL_PASSWORDS ",OAUTHBEARER,GSSAPI", GATE,
              "How clients prove who they are on listeners with SASL. PLAIN sends the password "
              "itself, and OAUTHBEARER the token: they are offered with TLS only, unless "
              "topicfs.insecure is true. GSSAPI is Kerberos."),
LISTENER_SECRET("plain.sasl.jaas.config", SAME,
                "Users who may log in by PLAIN, in addition to those in .users. The form is: "
                "PlainLoginModule required user_NAME=\"password\"; as in Apache Kafka."),
LISTENER_SECRET("topicfs.scram.credentials", OWN,
                "Users who may log in by SCRAM or PLAIN, in addition to those in .users. With "
                "--container its value is built from KAFKA_CLIENT_USERS and "
                "KAFKA_CLIENT_PASSWORDS."),
LISTENER_SECRET("gssapi.sasl.jaas.config", OWN,
                "Names the keytab for GSSAPI. The options principal and serviceName may name the "
                "service. The form is: Krb5LoginModule required keyTab=\"PATH\"; as in Apache "
                "Kafka."),
LISTENER_TEXT(STRING, "sasl.kerberos.service.name", NULL, NULL, SAME,
              "The SERVICE in the node's Kerberos principal SERVICE/HOST, for which clients get "
              "their tickets. A name in gssapi.sasl.jaas.config takes precedence. If neither key "
              "gives a name, it is kafka."),
LISTENER_TEXT(STRING, "sasl.kerberos.principal.to.local.rules", "DEFAULT", NULL, GATE,
              "The first of these rules that fits turns a Kerberos principal into a user. DEFAULT "
              "takes the first part of a principal in the default realm."),
LISTENER_SECRET("oauthbearer.sasl.jaas.config", OWN,
                "A JAAS entry. Its options ssl.truststore.location and ssl.truststore.password "
                "give the certificate authorities that the node trusts when it fetches the OAuth "
                "provider's keys. Without them the system's authorities are used."),
LISTENER_TEXT(STRING, "sasl.oauthbearer.jwks.endpoint.url", NULL, NULL, OWN,
              "The URL of the public keys that verify OAuth tokens. A file:///PATH is read again "
              "when it changes, and an https:// URL is fetched with libcurl. An http:// URL must "
              "name this machine, unless topicfs.oauthbearer.jwks.http.enable is true."),
LISTENER_TEXT(BOOLEAN, "topicfs.oauthbearer.jwks.http.enable", "false", BOOLEANS, WATCHED,
              "Whether the OAuth provider's keys may come from another machine by http://. Anybody "
              "who can change that traffic can then log in as any user."),
LISTENER_NUMBER(LONG, "topicfs.oauthbearer.jwks.saved.max.ms", "86400000", 0, INT64_MAX, GATE,
                "If the OAuth provider is unreachable when the node starts, the node uses its "
                "saved copy of the provider's keys. The copy is valid for this many milliseconds "
                "after it was fetched. With 0 no copy is saved."),
LISTENER_TEXT(STRING, "topicfs.oauthbearer.jwks.token.file", NULL, NULL, OWN,
              "The node sends the token in this file when it fetches the keys, as the API server "
              "of Kubernetes demands. The file is read for each fetch."),
LISTENER_NUMBER(LONG, "sasl.oauthbearer.jwks.endpoint.refresh.ms", "3600000", 0, INT64_MAX, OWN,
                "Milliseconds after which the OAuth provider's keys are fetched again."),
LISTENER_NUMBER(LONG, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "100", 0, INT64_MAX, OWN,
                "Milliseconds to wait after a failure to fetch the OAuth provider's keys. The "
                "wait doubles with each further failure."),
LISTENER_NUMBER(LONG, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "10000", 0, INT64_MAX,
                OWN,
                "The longest wait between two attempts to fetch the OAuth provider's keys, in "
                "milliseconds."),
LISTENER_TEXT(STRING, "sasl.oauthbearer.expected.issuer", NULL, NULL, GATE,
              "The issuer (iss) that a token must have. OAUTHBEARER needs it."),
LISTENER_TEXT(LIST, "sasl.oauthbearer.expected.audience", NULL, NULL, GATE,
              "A token's audience (aud) must be one of these. OAUTHBEARER needs it."),
LISTENER_TEXT(BOOLEAN, "sasl.oauthbearer.allow.unverified.issuer", "false", BOOLEANS, OWN,
              "With true and without sasl.oauthbearer.expected.issuer, every token that is signed "
              "with the provider's keys logs in, also one of another tenant."),
LISTENER_TEXT(BOOLEAN, "sasl.oauthbearer.allow.unverified.audience", "false", BOOLEANS, WATCHED,
              "With true and without sasl.oauthbearer.expected.audience, a token for any audience "
              "logs in, also one that was issued for another service."),
LISTENER_NUMBER(INT, "sasl.oauthbearer.clock.skew.seconds", "30", 0, INT32_MAX, GATE,
                "Seconds that the provider's clock may differ from the node's."),
LISTENER_NUMBER(INT, "topicfs.oauthbearer.lifetime.max.seconds", "31622400", 0, INT32_MAX, GATE,
                "An OAuth token that expires more than this many seconds from now is refused, "
                "because a token cannot be revoked before it expires; 0: no limit."),
LISTENER_TEXT(STRING, "topicfs.oauthbearer.groups.claim", NULL, NULL, GATE,
              "The path of the claim that lists a user's groups for the access rules, such as "
              "groups or realm_access.roles; not set: tokens give no groups."),
LISTENER_TEXT(STRING, "topicfs.oauthbearer.groups.prefix", NULL, NULL, GATE,
              "A text that is put before the name of each group from a token. Access rules then "
              "name the group as Group:PREFIXNAME."),
LISTENER_TEXT(BOOLEAN, "topicfs.oauthbearer.groups.required", "true", BOOLEANS, WATCHED,
              "Whether a token is refused if it lacks the claim that "
              "topicfs.oauthbearer.groups.claim names. With false, the user of such a token logs "
              "in and has no groups."),
LISTENER_TEXT(STRING, "sasl.oauthbearer.sub.claim.name", "sub", NULL, GATE,
              "Which claim of a token has the user's name."),
LISTENER_TEXT(STRING, "sasl.oauthbearer.scope.claim.name", "scope", NULL, OWN,
              "The claim of an OAuth token that has its scope. The scope affects neither the login "
              "nor the user's rights."),
LISTENER_NUMBER(LONG, "connections.max.reauth.ms", "0", 0, INT64_MAX, GATE,
                "Milliseconds after which a client has to prove again who it is, on the same "
                "connection; 0: never."),
NODE_NUMBER(INT, "connection.failed.authentication.delay.ms", "100", 0, INT32_MAX, FIXED, OWN,
            "Milliseconds until a client is told that its password or token is wrong."),
NODE_NUMBER(INT, "quota.window.num", "11", 1, 100000, FIXED, SAME,
            "The number of time windows over which a client's rate is measured. A client that was "
            "idle may use the quota of several windows in one burst: this number minus one."),
NODE_NUMBER(INT, "quota.window.size.seconds", "1", 1, 86400, FIXED, SAME,
            "The length of each window of quota.window.num, in seconds."),
NODE_TEXT(LIST, "authorizer.class.name", "",
          "org.apache.kafka.metadata.authorizer.StandardAuthorizer", FIXED, WATCHED,
          "Turns access rules (ACLs) on, for clients and for files. If you set it to an empty "
          "value, everybody may do everything. If you do not set it, a node on which clients of "
          "other machines log in enforces the rules in an unused cluster, and refuses to start in "
          "a used one that is open. If you remove it, the node goes on enforcing the rules. "
          "With topicfs.insecure=true logins do not count."),
NODE_TEXT(STRING, "super.users", NULL, NULL, FIXED, WATCHED,
          "The users who may do everything, whatever the access rules say. Separate them with "
          "semicolons, as in User:ann;User:bob."),
NODE_TEXT(BOOLEAN, "allow.everyone.if.no.acl.found", "false", BOOLEANS, FIXED, WATCHED,
          "Whether everybody may use a resource for which there is no access rule."),
NODE_TEXT(LIST, "topicfs.admit", "@topicfs-users,topicfs-pipe*", NULL, FIXED, OWN,
          "The Unix users who may use the mount, and the loopback ports without a login, while no "
          "access rules are enforced. Each entry is a USER, a uid, @GROUP, or * for everybody. A "
          "USER may end in *. Root and the node's user are always admitted. With "
          "topicfs.insecure=true or --container the default is *."),
NODE_TEXT(STRING, "topicfs.audit", "auto", "auto,true,false", FIXED, GATE,
          "Whether refused clients and administrative changes are recorded in the topic __audit. "
          "With auto, the audit is on if other machines can connect, or if there are users or "
          "access rules."),
