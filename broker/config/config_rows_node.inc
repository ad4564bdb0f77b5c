/* SPDX-License-Identifier: Apache-2.0 */
/* Node keys of the network, of requests and of topicfs itself. Included by config_rows.c. */
NODE_TEXT(LIST, "listeners", "PLAINTEXT://127.0.0.1:9092", NULL, FIXED, OWN,
          "Where the node listens, as NAME://HOST:PORT. The default serves only this machine."),
NODE_TEXT(LIST, "advertised.listeners", NULL, NULL, FIXED, OWN,
          "The addresses that clients are told to connect to. Not set: those in listeners."),
NODE_TEXT(STRING, "listener.security.protocol.map",
          "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", NULL,
          FIXED, OWN, "The security protocol of each listener name."),
NODE_TEXT(LIST, "early.start.listeners", NULL, NULL, FIXED, OWN, NO_EFFECT),
NODE_NUMBER(INT, "socket.send.buffer.bytes", "102400", -1, INT32_MAX, FIXED, OWN,
            "SO_SNDBUF of client sockets in bytes. With -1 the system chooses the size. It also "
            "does so if the key is not set: the default applies only on a node whose memory limit "
            "is below 512 MiB."),
NODE_NUMBER(INT, "socket.receive.buffer.bytes", "102400", -1, INT32_MAX, FIXED, OWN,
            "SO_RCVBUF of client sockets in bytes. With -1 the system chooses the size. It also "
            "does so if the key is not set: the default applies only on a node whose memory limit "
            "is below 512 MiB."),
NODE_NUMBER(INT, "socket.request.max.bytes", "104857600", 1, INT32_MAX, FIXED, OWN,
            "The largest request accepted, in bytes. A node with a small memory limit lowers the "
            "default."),
NODE_NUMBER(INT, "socket.listen.backlog.size", "1024", 1, INT32_MAX, FIXED, OWN,
            "The most connections that may wait to be accepted. While that many wait, a further "
            "client's TCP tries again after a second. Kafka's default is 50."),
LISTENER_LIMIT("max.connections", INT_MAX_TEXT, 0, LIVE, OWN,
               "The most client connections that the node holds. They never take more than three "
               "quarters of its limit on open files. With the prefix listener.name.NAME. the key "
               "sets an additional limit for one listener, which closes new connections beyond "
               "that limit."),
NODE_NUMBER(INT, "max.connections.per.ip", INT_MAX_TEXT, 0, INT32_MAX, LIVE, OWN,
            "The most client connections from one address. If the key is not set, each remote "
            "machine may have the smaller of two numbers: 10000, and half of the connections that "
            "the limit on open files allows."),
LISTENER_LIMIT("max.connection.creation.rate", "5000", 1, FIXED, OWN,
               "The most new client connections in a second, on average. The node saves up to ten "
               "seconds of unused allowance, so ten times as many may come at once after ten idle "
               "seconds. It closes connections beyond the allowance. With the prefix "
               "listener.name.NAME. the key sets an additional limit for one listener."),
NODE_NUMBER(LONG, "connections.max.idle.ms", "600000", -1, INT64_MAX, FIXED, OWN,
            "Milliseconds after which a connection on which the client sends no request is closed; "
            "-1: never."),
NODE_NUMBER(INT, "queued.max.requests", "500", 1, INT32_MAX, FIXED, OWN,
            ACCEPTED("topicfs.connection.requests.max bounds the requests under way here.")),
NODE_NUMBER(LONG, "queued.max.request.bytes", "-1", -1, INT64_MAX, FIXED, OWN,
            ACCEPTED("topicfs.clients.bytes.max bounds the memory of requests here.")),
NODE_NUMBER(INT, "num.network.threads", "3", 1, INT32_MAX, LIVE, OWN,
            ACCEPTED("topicfs.io.threads is the number of threads here.")),
NODE_NUMBER(INT, "num.io.threads", "8", 1, INT32_MAX, LIVE, OWN,
            ACCEPTED("topicfs.io.threads is the number of threads here.")),
NODE_NUMBER(INT, "background.threads", "10", 1, INT32_MAX, LIVE, OWN, NO_EFFECT),
NODE_NUMBER(INT, "num.replica.alter.log.dirs.threads", NULL, 1, INT32_MAX, FIXED, OWN, NO_EFFECT),
NODE_NUMBER(INT, "request.timeout.ms", "30000", 1, INT32_MAX, FIXED, OWN,
            "Milliseconds that a write of a transaction's state waits for the replicas of "
            "__transaction_state."),
NODE_NUMBER(LONG, "socket.connection.setup.timeout.ms", "10000", 1, INT64_MAX, FIXED, OWN,
            NO_EFFECT),
NODE_NUMBER(LONG, "socket.connection.setup.timeout.max.ms", "30000", 1, INT64_MAX, FIXED, OWN,
            NO_EFFECT),
NODE_NUMBER(INT, "metrics.num.samples", "2", 1, INT32_MAX, FIXED, OWN, NO_EFFECT),
NODE_NUMBER(LONG, "metrics.sample.window.ms", "30000", 1, INT64_MAX, FIXED, OWN, NO_EFFECT),
NODE_TEXT(STRING, "metrics.recording.level", "INFO", "INFO,DEBUG,TRACE", FIXED, OWN, NO_EFFECT),
NODE_NUMBER(INT, "fetch.max.bytes", "57671680", 1024, INT32_MAX, FIXED, OWN,
            "The most bytes one Fetch answer may carry."),
NODE_NUMBER(INT, "max.incremental.fetch.session.cache.slots", "1000", 0, INT32_MAX, FIXED, OWN,
            "The most incremental fetch sessions that the node keeps. It keeps fewer while its "
            "memory is short, and the other consumers then name all partitions in each fetch."),
NODE_NUMBER(INT, "max.request.partition.size.limit", "2000", 1, INT32_MAX, FIXED, OWN,
            "Partitions one DescribeTopicPartitions answer holds at most."),
NODE_NUMBER(INT, "num.partitions", "1", 1, INT32_MAX, FIXED, SAME,
            "The number of partitions of a new topic whose creator gives no number."),
NODE_NUMBER(INT, "default.replication.factor", "1", 1, INT16_MAX, FIXED, GUARD,
            "The number of replicas of a new topic whose creator gives none. If the key is not "
            "set, a cluster of three or more nodes uses 3."),
NODE_TEXT(BOOLEAN, "auto.create.topics.enable", "true", BOOLEANS, FIXED, SAME,
          "Whether a Metadata request for a topic that does not exist creates the topic. From "
          "version 4 on, the request must also allow that."),
NODE_TEXT(BOOLEAN, "delete.topic.enable", "true", BOOLEANS, FIXED, GUARD,
          "Whether topics may be deleted."),
NODE_NUMBER(LONG, "topicfs.trash.retention.ms", "86400000", 0, INT64_MAX, LIVE, KEEPS,
            "Milliseconds for which a deleted topic or a group's deleted offsets can be brought "
            "back from .trash; 0: not at all."),
NODE_TEXT(BOOLEAN, "topicfs.trash.anonymous", "false", BOOLEANS, FIXED, WATCHED,
          "Lets callers without a login read and restore deleted topics with the command topicfs "
          "files, and use the command topicfs set-aside."),
NODE_NUMBER(LONG, "topicfs.clones.accepted.ms", "0", 0, INT64_MAX, LIVE, SAME,
            "A time in milliseconds since 1970. If a clone of a node was found at or before this "
            "time, .health no longer shows the line node cloned for it."),
NODE_NUMBER(LONG, "topicfs.deletions.accepted.ms", "0", 0, INT64_MAX, LIVE, SAME,
            "A time in milliseconds since 1970. If _schemas or an internal topic was deleted at or "
            "before this time, .health no longer shows the line topic deleted for it. Until this "
            "time a client may delete the internal topics of groups and transactions."),
NODE_NUMBER(INT, "fetch.purgatory.purge.interval.requests", "1000", 0, INT32_MAX, FIXED, OWN,
            NO_EFFECT),
NODE_NUMBER(INT, "producer.purgatory.purge.interval.requests", "1000", 0, INT32_MAX, FIXED, OWN,
            NO_EFFECT),
NODE_NUMBER(INT, "delete.records.purgatory.purge.interval.requests", "1", 0, INT32_MAX, FIXED, OWN,
            NO_EFFECT),
NODE_NUMBER(INT, "producer.id.expiration.ms", "86400000", 1, INT32_MAX, LIVE, KEEPS,
            "Milliseconds after which the state of a producer that sent nothing is dropped."),
NODE_NUMBER(INT, "producer.id.expiration.check.interval.ms", "600000", 1, INT32_MAX, FIXED, OWN,
            "The longest time between two checks for expired producers, in milliseconds."),
NODE_TEXT(STRING, "topicfs.http.listener", "127.0.0.1:9644", NULL, FIXED, OWN,
          "The address at which the node serves its health probes, the metrics for Prometheus and "
          "the status page, as HOST:PORT. The value none turns this off. The port has no login. In "
          "a container the default is port 9644 on all addresses."),
NODE_TEXT(STRING, "topicfs.registry.listener", "127.0.0.1:8081", NULL, FIXED, OWN,
          "The address of the schema registry's REST API, as HOST:PORT or LISTENER://HOST:PORT. "
          "The value none turns the API off. The port uses the TLS settings and logins of the "
          "Kafka listener LISTENER. The API is off by default if the data directory comes from "
          "Apache Kafka or from a release without a registry, and in a container whose listeners "
          "are set."),
NODE_TEXT(STRING, "topicfs.files.listener", "none", NULL, FIXED, OWN,
          "The address at which the node serves the files and the web console over HTTP, as "
          "HOST:PORT or LISTENER://HOST:PORT. The value none turns this off. The port uses the TLS "
          "settings and logins of the Kafka listener LISTENER. Unless HOST is loopback, that "
          "listener must have both TLS and logins."),
NODE_TEXT(BOOLEAN, "topicfs.files.anonymous", "false", BOOLEANS, FIXED, OWN,
          "Lets callers on this machine use topicfs.files.listener without a login, as "
          "User:ANONYMOUS. Do not set it behind a proxy."),
NODE_TEXT(BOOLEAN, "topicfs.files.open", "false", BOOLEANS, FIXED, OWN,
          "For development: serves the files and the web console without a login, by default on "
          "port 8082. The node refuses to start unless access rules are off, and a PLAINTEXT "
          "listener already serves every host that can reach this port."),
NODE_TEXT(BOOLEAN, "topicfs.insecure", "false", BOOLEANS, FIXED, WATCHED,
          "Lets a listener serve clients of other machines without authenticating them. It also "
          "allows PLAIN and OAUTHBEARER without TLS."),
NODE_NUMBER(INT, "topicfs.io.threads", "0", 0, 1024, FIXED, OWN,
            "The number of threads that serve client connections. With 0 it is half of the cores "
            "that the node may use, but at least one, and at most one for each 64 MiB of the "
            "node's memory limit."),
NODE_NUMBER(INT, "topicfs.connection.requests.max", "64", 1, 100000, FIXED, OWN,
            "The most requests of one connection that the node works on at the same time. It reads "
            "further requests only when earlier ones have finished."),
NODE_NUMBER(LONG, "topicfs.connection.bytes.max", "16777216", 65536, INT64_MAX, FIXED, OWN,
            "The node stops reading from a connection while its unfinished requests, or its unsent "
            "answers, take this many bytes. The two are counted separately."),
NODE_NUMBER(LONG, "topicfs.producers.bytes.max", "2147483648", 0, INT64_MAX, FIXED, OWN,
            "Bytes of memory for the state of idempotent producers. A producer counts 448 bytes in "
            "each partition that it writes to. When half is used, the partitions with the most "
            "producers forget those that were idle for 15 minutes. When all is used, new producers "
            "of those partitions have to wait."),
NODE_NUMBER(LONG, "topicfs.clients.bytes.max", "1073741824", 1048576, INT64_MAX, FIXED, OWN,
            "Bytes of memory for the requests and answers of all clients. A value below twice "
            "socket.request.max.bytes is raised to that. The node allows less while its memory is "
            "short. When half is used, each connection may have only one request under way. From "
            "three quarters on, producers wait for the writes under way. When all is used, "
            "the connections that use the most are closed."),
NODE_NUMBER(LONG, "topicfs.write.queue.bytes.max", "268435456", 1048576, INT64_MAX, FIXED, OWN,
            "The most bytes of batches that may wait to be written to the disk, in all partitions "
            "of the node together. Beyond this limit the node stops reading from a producer after "
            "its next request, and writers of files wait. A partition with at most 256 KiB waiting "
            "takes batches up to twice this limit."),
NODE_NUMBER(INT, "topicfs.batch.decompressed.bytes.max", "134217728", 1048576, 134217728, FIXED,
            OWN,
            "The largest size of a produced batch after decompression, in bytes. A node with a "
            "small memory limit lowers the default."),
NODE_NUMBER(LONG, "topicfs.connection.receive.timeout.ms", "30000", 100, INT64_MAX, FIXED, OWN,
            "A connection is closed if a partly received request neither grows by 1 KiB nor ends "
            "within this many milliseconds."),
NODE_NUMBER(LONG, "topicfs.connection.send.timeout.ms", "600000", 100, INT64_MAX, FIXED, OWN,
            "Milliseconds after which a client that reads none of its answers is disconnected."),
NODE_NUMBER(INT, "topicfs.partitions.max", "50000", -1, INT32_MAX, LIVE, SAME,
            "The most partitions that all topics may have together; -1: no limit. The partitions "
            "of internal topics count towards the limit, but are created even beyond it."),
NODE_NUMBER(LONG, "topicfs.files.cache.bytes", "4294967296", 1048576, INT64_MAX / 4, FIXED, OWN,
            "The size in bytes of the cache for the files of .parquet and the indexes of .keys. "
            "The cache is in the data directory."),
NODE_NUMBER(INT, "topicfs.mount.keep.ms", "30000", 0, INT32_MAX, FIXED, OWN,
            "Milliseconds for which the mount waits for the node to start again after a crash or "
            "during an upgrade. Meanwhile files stay open, and calls on them wait. With 0 the "
            "calls fail at once."),
NODE_NUMBER(INT, "topicfs.mount.open.files.max", "20000", 16, 10000000, FIXED, OWN,
            "The most files and directories that may be open on the mount at the same time. One "
            "user may have at most half of this number open. Root and the user who runs the node "
            "may use the whole number."),
NODE_TEXT(BOOLEAN, "topicfs.mount.groups.enable", "false", BOOLEANS, FIXED, GATE,
          "Whether access rules for Group:NAME match the Unix groups of the mount's users."),
NODE_TEXT(STRING, "topicfs.mount.groups.prefix", NULL, NULL, FIXED, GATE,
          "A text that is put before the name of each Unix group. Access rules then name the group "
          "as Group:PREFIXNAME."),
NODE_NUMBER(INT, "topicfs.mount.groups.refresh.ms", "60000", 100, INT32_MAX, FIXED, OWN,
            "Milliseconds after which the node asks for a user's Unix groups again."),
NODE_TEXT(STRING, "topicfs.mount.principals.file", "/etc/topicfs/principals", NULL, FIXED, OWN,
          "The file that maps Unix users to the users of access rules, with lines such as uid 1000 "
          "User:billing or gid 200 User:ops. A user whom no line matches is User:NAME, where NAME "
          "is the Unix login name."),
NODE_NUMBER(INT, "topicfs.mount.threads", "4", 2, 1024, FIXED, OWN,
            "The number of threads that serve calls on the mount. If the key is not set, the node "
            "begins with the default number, and starts more under load, up to one for each core."),
NODE_TEXT(LIST, "topicfs.takeover.accept", "",
          "metadata,partitions,topics,tiered,settings,rules,users,quotas,tokens", FIXED, OWN,
          "The kinds of possible loss that you accept when the node takes over Apache Kafka's data "
          "directory. If the node refuses to start, its message names the kinds. See "
          "topicfs-kafka(7)."),
NODE_TEXT(STRING, "topicfs.pid.file", NULL, NULL, FIXED, OWN,
          "Where the node writes its process id; topicfs.pid in the data directory when not set."),
