/* SPDX-License-Identifier: Apache-2.0 */
/* The node keys of Apache Kafka 4.3 whose feature is not here. Included by config_rows.c.
 * tests/kafka/keys.sh checks against Kafka's jars that none is missing. */
#define DELEGATION "there are no delegation tokens here."
#define KERBEROS "a node checks tickets with its keytab, and needs no ticket of its own."
#define OWN_JAAS "plain.sasl.jaas.config names the users of PLAIN here."
#define NO_LOGIN "nodes prove the cluster's token to each other, and do not log in."
#define ANY_CERTIFICATE "a new certificate may always have other names here."
#define NO_HOST_CHECK "nodes prove the cluster's token, and do not compare host names."
#define OPENSSL "TLS comes from OpenSSL here, not from Java."
#define METRICS "topicfs.http.listener serves the metrics here."
#define TELEMETRY "the metrics of clients are not collected here."
#define ONE_DIRECTORY "a node keeps all its data in the one directory of log.dirs."
#define LOCAL_PART "a new replica copies the records that its leader has on disk."
#define ONE_CACHE "topicfs.backup.cache.bytes bounds the cache of records and indexes here."
#define NO_TIER_QUOTA "downloads have no quota here, and that of uploads has no windows."
#define NO_TIER_PLUGINS "topicfs.backup.url names the storage here, and there are no plugins."
#define OWN_TIER_TASKS "the backup schedules its own transfers here, without threads for them."
#define VERIFIED "a partition always checks that it is part of the transaction."
#define TWO_PHASES "there is no two-phase commit here."
#define JOINING "topicfs.nodes names the nodes of a cluster here."
#define MACHINERY "it tunes Apache Kafka's own machinery."
#define KAFKA_CLASSES "org.apache.kafka.*"

/* The operator relies on these for protection. */
KAFKA_GUARDED("alter.config.policy.class.name", REFUSED, NULL,
              "policies for settings are not enforced here"),
KAFKA_GUARDED("client.quota.callback.class", REFUSED, NULL,
              "quotas are those of kafka-configs only"),
KAFKA_GUARDED("config.providers", REFUSED, NULL,
              "values from other files or services are not resolved here"),
KAFKA_GUARDED("create.topic.policy.class.name", REFUSED, NULL,
              "policies for new topics are not enforced here"),
KAFKA_GUARDED("max.connections.per.ip.overrides", UNSAFE, NULL,
              "max.connections.per.ip applies to every address alike"),
KAFKA_GUARDED("principal.builder.class", UNSAFE, KAFKA_CLASSES,
              "no Java class is loaded, so users would get other names than the access rules "
              "expect"),
KAFKA_GUARDED("sasl.oauthbearer.jwt.validator.class", UNSAFE, KAFKA_CLASSES,
              "no Java class is loaded, so its checks of a token would not run"),
KAFKA_GUARDED("sasl.server.callback.handler.class", UNSAFE, KAFKA_CLASSES,
              "no Java class is loaded, so its checks of a login would not run"),
KAFKA_GUARDED("ssl.engine.factory.class", UNSAFE, KAFKA_CLASSES,
              "no Java class is loaded, so its checks of a certificate would not run"),
KAFKA_GUARDED("ssl.trustmanager.algorithm", UNSAFE, "PKIX,SunX509",
              "certificates are checked against the truststore only"),

/* These can be ignored without harm. */
KAFKA_UNUSED("add.partitions.to.txn.retry.backoff.max.ms", FIXED, MACHINERY),
KAFKA_UNUSED("add.partitions.to.txn.retry.backoff.ms", FIXED, MACHINERY),
KAFKA_UNUSED("alter.log.dirs.replication.quota.window.num", FIXED, ONE_DIRECTORY),
KAFKA_UNUSED("alter.log.dirs.replication.quota.window.size.seconds", FIXED, ONE_DIRECTORY),
KAFKA_UNUSED("controller.quorum.auto.join.enable", FIXED, JOINING),
KAFKA_UNUSED("controller.quorum.fetch.max.bytes", FIXED, MACHINERY),
KAFKA_UNUSED("controller.quorum.fetch.snapshot.max.bytes", FIXED, MACHINERY),
KAFKA_UNUSED("controller.quota.window.num", FIXED, MACHINERY),
KAFKA_UNUSED("controller.quota.window.size.seconds", FIXED, MACHINERY),
KAFKA_UNUSED("cordoned.log.dirs", LIVE, "only draining keeps new replicas off a node here."),
KAFKA_UNUSED("delegation.token.expiry.check.interval.ms", FIXED, DELEGATION),
KAFKA_UNUSED("delegation.token.expiry.time.ms", FIXED, DELEGATION),
KAFKA_UNUSED("delegation.token.max.lifetime.ms", FIXED, DELEGATION),
KAFKA_SECRET("delegation.token.secret.key", DELEGATION),
KAFKA_UNUSED("follower.fetch.last.tiered.offset.enable", LIVE, LOCAL_PART),
KAFKA_UNUSED("internal.metadata.delete.delay.millis", FIXED, MACHINERY),
KAFKA_UNUSED("internal.metadata.log.segment.bytes", FIXED, MACHINERY),
KAFKA_UNUSED("internal.metadata.max.batch.size.in.bytes", FIXED, MACHINERY),
KAFKA_UNUSED("kafka.metrics.polling.interval.secs", FIXED, METRICS),
KAFKA_UNUSED("kafka.metrics.reporters", FIXED, METRICS),
KAFKA_UNUSED("metric.reporters", LIVE, METRICS),
KAFKA_UNUSED("remote.log.index.file.cache.total.size.bytes", LIVE, ONE_CACHE),
KAFKA_UNUSED("remote.log.index.file.cache.ttl.ms", FIXED, ONE_CACHE),
KAFKA_UNUSED("remote.log.manager.copier.thread.pool.size", LIVE, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.copy.quota.window.num", FIXED, NO_TIER_QUOTA),
KAFKA_UNUSED("remote.log.manager.copy.quota.window.size.seconds", FIXED, NO_TIER_QUOTA),
KAFKA_UNUSED("remote.log.manager.expiration.thread.pool.size", LIVE, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.fetch.max.bytes.per.second", LIVE, NO_TIER_QUOTA),
KAFKA_UNUSED("remote.log.manager.fetch.quota.window.num", FIXED, NO_TIER_QUOTA),
KAFKA_UNUSED("remote.log.manager.fetch.quota.window.size.seconds", FIXED, NO_TIER_QUOTA),
KAFKA_UNUSED("remote.log.manager.follower.thread.pool.size", LIVE, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.task.interval.ms", FIXED, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.task.retry.backoff.max.ms", FIXED, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.task.retry.backoff.ms", FIXED, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.task.retry.jitter", FIXED, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.manager.thread.pool.size", FIXED, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.metadata.custom.metadata.max.bytes", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.metadata.manager.class.name", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.metadata.manager.class.path", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.metadata.manager.impl.prefix", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.metadata.manager.listener.name", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.reader.max.pending.tasks", FIXED, OWN_TIER_TASKS),
KAFKA_UNUSED("remote.log.storage.manager.class.name", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.storage.manager.class.path", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("remote.log.storage.manager.impl.prefix", FIXED, NO_TIER_PLUGINS),
KAFKA_UNUSED("replication.quota.window.num", FIXED, MACHINERY),
KAFKA_UNUSED("replication.quota.window.size.seconds", FIXED, MACHINERY),
KAFKA_UNUSED("sasl.client.callback.handler.class", FIXED, NO_LOGIN),
KAFKA_SECRET("sasl.jaas.config", OWN_JAAS),
KAFKA_UNUSED("sasl.kerberos.kinit.cmd", LIVE, KERBEROS),
KAFKA_UNUSED("sasl.kerberos.min.time.before.relogin", LIVE, KERBEROS),
KAFKA_UNUSED("sasl.kerberos.ticket.renew.jitter", LIVE, KERBEROS),
KAFKA_UNUSED("sasl.kerberos.ticket.renew.window.factor", LIVE, KERBEROS),
KAFKA_UNUSED("sasl.login.callback.handler.class", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.login.class", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.login.connect.timeout.ms", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.login.read.timeout.ms", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.login.refresh.buffer.seconds", LIVE, NO_LOGIN),
KAFKA_UNUSED("sasl.login.refresh.min.period.seconds", LIVE, NO_LOGIN),
KAFKA_UNUSED("sasl.login.refresh.window.factor", LIVE, NO_LOGIN),
KAFKA_UNUSED("sasl.login.refresh.window.jitter", LIVE, NO_LOGIN),
KAFKA_UNUSED("sasl.login.retry.backoff.max.ms", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.login.retry.backoff.ms", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.mechanism.controller.protocol", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.mechanism.inter.broker.protocol", LIVE, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.algorithm", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.claim.aud", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.claim.exp.seconds", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.claim.iss", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.claim.jti.include", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.claim.nbf.seconds", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.claim.sub", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.file", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.private.key.file", FIXED, NO_LOGIN),
KAFKA_SECRET("sasl.oauthbearer.assertion.private.key.passphrase", NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.assertion.template.file", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.client.credentials.client.id", FIXED, NO_LOGIN),
KAFKA_SECRET("sasl.oauthbearer.client.credentials.client.secret", NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.jwt.retriever.class", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.scope", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.oauthbearer.token.endpoint.url", FIXED, NO_LOGIN),
KAFKA_UNUSED("sasl.server.max.receive.size", FIXED,
             "a request before the login may always have 512 KiB here."),
KAFKA_UNUSED("security.providers", FIXED, OPENSSL),
KAFKA_UNUSED("ssl.allow.dn.changes", FIXED, ANY_CERTIFICATE),
KAFKA_UNUSED("ssl.allow.san.changes", FIXED, ANY_CERTIFICATE),
KAFKA_UNUSED("ssl.endpoint.identification.algorithm", LIVE, NO_HOST_CHECK),
KAFKA_UNUSED("ssl.keymanager.algorithm", LIVE, OPENSSL),
KAFKA_UNUSED("ssl.provider", LIVE, OPENSSL),
KAFKA_UNUSED("ssl.secure.random.implementation", LIVE, OPENSSL),
KAFKA_UNUSED("telemetry.max.bytes", FIXED, TELEMETRY),
KAFKA_UNUSED("transaction.partition.verification.enable", LIVE, VERIFIED),
KAFKA_UNUSED("transaction.two.phase.commit.enable", FIXED, TWO_PHASES),
KAFKA_UNUSED("unstable.api.versions.enable", FIXED, MACHINERY),
KAFKA_UNUSED("unstable.feature.versions.enable", FIXED, MACHINERY),
/* Of releases before 4.0. Its value says that the node is part of a cluster. */
KAFKA_UNUSED("zookeeper.connect", FIXED, JOINING),
