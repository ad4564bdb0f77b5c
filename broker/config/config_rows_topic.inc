/* SPDX-License-Identifier: Apache-2.0 */
/* Topic keys (Kafka's TopicConfig). Included by config_rows.c. */
TOPIC_TEXT(LIST, "cleanup.policy", "delete", "compact,delete", "log.cleanup.policy",
           "What happens to old records. delete removes them by age or size, and compact keeps the "
           "last value of each key. The list may have both. An empty list keeps all records. With "
           "compact every record needs a key."),
TOPIC_TEXT(INT, "compression.gzip.level", "-1", GZIP_LEVELS, "compression.gzip.level",
             "The level when compression.type is gzip; -1 is the codec's own default."),
TOPIC_NUMBER(INT, "compression.lz4.level", "9", 1, 17, "compression.lz4.level",
             "The level when compression.type is lz4."),
TOPIC_TEXT(STRING, "compression.type", "producer", COMPRESSION_TYPES, "compression.type",
           "The codec with which batches are stored. With producer they are stored as they "
           "arrive."),
TOPIC_NUMBER(INT, "compression.zstd.level", "3", -131072, 22, "compression.zstd.level",
             "The level when compression.type is zstd."),
/* These have no node key: a server.properties may hold confluent.* keys, which do nothing. */
TOPIC_TEXT(BOOLEAN, "confluent.key.schema.validation", "false", BOOLEANS, NULL,
           "Refuses a record unless its key is null or has the id of a schema that is registered "
           "under the key's subject."),
TOPIC_TEXT(STRING, "confluent.key.subject.name.strategy", CONFIG_STRATEGY_TOPIC, STRATEGIES, NULL,
           "Chooses the subject for the validation of keys. TopicNameStrategy uses TOPIC-key, "
           "RecordNameStrategy uses TYPE, and TopicRecordNameStrategy uses TOPIC-TYPE. TYPE is the "
           "name of the schema's record type."),
TOPIC_TEXT(BOOLEAN, "confluent.value.schema.validation", "false", BOOLEANS, NULL,
           "Refuses a record unless its value is null or has the id of a schema that is registered "
           "under the value's subject."),
TOPIC_TEXT(STRING, "confluent.value.subject.name.strategy", CONFIG_STRATEGY_TOPIC, STRATEGIES, NULL,
           "Chooses the subject for the validation of values. TopicNameStrategy uses TOPIC-value, "
           "RecordNameStrategy uses TYPE, and TopicRecordNameStrategy uses TOPIC-TYPE. TYPE is the "
           "name of the schema's record type."),
TOPIC_NUMBER(LONG, "delete.retention.ms", "86400000", 0, INT64_MAX,
             "log.cleaner.delete.retention.ms",
             "Milliseconds a tombstone of a compacted topic stays readable. That time begins only "
             "when every replica has the tombstone."),
TOPIC_TEXT(BOOLEAN, "errors.deadletterqueue.group.enable", "false", BOOLEANS, NULL,
           "Whether share groups may write their dead letters to this topic."),
TOPIC_NUMBER(LONG, "file.delete.delay.ms", "60000", 0, INT64_MAX, "log.segment.delete.delay.ms",
             "Milliseconds between dropping a segment and removing its files."),
TOPIC_TEXT(LIST, "follower.replication.throttled.replicas", "", NULL, NULL,
           "The followers that follower.replication.throttled.rate slows down, each as "
           "PARTITION:NODE; * is all of them."),
TOPIC_TEXT(LIST, "leader.replication.throttled.replicas", "", NULL, NULL,
           "The leaders that leader.replication.throttled.rate slows down, each as "
           "PARTITION:NODE; * is all of them."),
TOPIC_NUMBER(LONG, "flush.messages", LONG_MAX_TEXT, 1, INT64_MAX, "log.flush.interval.messages",
             IGNORED("In Kafka, the number of records between two forced syncs.",
                     NO_FLUSHING)),
TOPIC_NUMBER(LONG, "flush.ms", LONG_MAX_TEXT, 0, INT64_MAX, "log.flush.interval.ms",
             IGNORED("In Kafka, the milliseconds between two forced syncs.",
                     NO_FLUSHING)),
TOPIC_NUMBER(INT, "index.interval.bytes", "4096", 0, INT32_MAX, "log.index.interval.bytes",
             "Bytes of records between two entries of a segment's indexes."),
TOPIC_NUMBER(INT, "internal.segment.bytes", NULL, 14, INT32_MAX, NULL,
             "Takes the place of segment.bytes, and may be below that key's minimum of 1 MiB. It "
             "is for tests only, as in Kafka."),
TOPIC_NUMBER(LONG, "local.retention.bytes", "-2", -2, INT64_MAX, "log.local.retention.bytes",
             "Bytes that a partition of a tiered topic keeps on the disk; older records are read "
             "from the bucket. With -2 the value of retention.bytes applies."),
TOPIC_NUMBER(LONG, "local.retention.ms", "-2", -2, INT64_MAX, "log.local.retention.ms",
             "Milliseconds that a tiered topic keeps records on the disk; older ones are read from "
             "the bucket. With -2 the value of retention.ms applies."),
TOPIC_NUMBER(LONG, "max.compaction.lag.ms", LONG_MAX_TEXT, 1, INT64_MAX,
             "log.cleaner.max.compaction.lag.ms",
             "The longest time in milliseconds that a record may wait for its first compaction. "
             "The largest value stands for a week."),
TOPIC_NUMBER(INT, "max.decompressed.message.bytes", "2147483639", 1, INT32_MAX - 8,
             "max.decompressed.message.bytes",
             "The largest record accepted in a compressed batch, in bytes after decompression."),
TOPIC_NUMBER(INT, "max.message.bytes", "1048588", 0, INT32_MAX, "message.max.bytes",
             "The largest batch accepted, in bytes after compression."),
TOPIC_NUMBER(LONG, "message.timestamp.after.max.ms", "3600000", 0, INT64_MAX,
             "log.message.timestamp.after.max.ms",
             "How far a record's timestamp may be ahead of this node's clock, in milliseconds."),
TOPIC_NUMBER(LONG, "message.timestamp.before.max.ms", LONG_MAX_TEXT, 0, INT64_MAX,
             "log.message.timestamp.before.max.ms",
             "How far a record's timestamp may be behind this node's clock, in milliseconds."),
TOPIC_TEXT(STRING, "message.timestamp.type", "CreateTime", "CreateTime,LogAppendTime",
           "log.message.timestamp.type",
           "Whether a record keeps its producer's timestamp or gets the time it was appended."),
TOPIC_NUMBER(DOUBLE, "min.cleanable.dirty.ratio", "0.5", 0, 1, "log.cleaner.min.cleanable.ratio",
             "The share of a compacted log that must be uncompacted before it is compacted."),
TOPIC_NUMBER(LONG, "min.compaction.lag.ms", "0", 0, INT64_MAX, "log.cleaner.min.compaction.lag.ms",
             "Compaction leaves a record alone until it is at least this many milliseconds old."),
TOPIC_NUMBER(INT, "min.insync.replicas", "1", 1, INT32_MAX, "min.insync.replicas",
             "A write with acks=all is refused while fewer replicas than this are in sync. If the "
             "partition has fewer replicas than this in all, it is enough that all of them are in "
             "sync."),
TOPIC_TEXT(BOOLEAN, "preallocate", "false", BOOLEANS, "log.preallocate",
           ACCEPTED("segments grow as they are written here.")),
TOPIC_NUMBER(LONG, "remote.copy.lag.bytes", "-1", -1, INT64_MAX, "log.remote.copy.lag.bytes",
             ACCEPTED(NO_COPY_LAG)),
TOPIC_NUMBER(LONG, "remote.copy.lag.ms", "0", -1, INT64_MAX, "log.remote.copy.lag.ms",
             ACCEPTED(NO_COPY_LAG)),
TOPIC_TEXT(BOOLEAN, "remote.log.copy.disable", "false", BOOLEANS, NULL,
           "With true, the nodes stop removing a tiered topic's uploaded records from their disks. "
           "Records that are only in the bucket stay readable, and the backup goes on."),
TOPIC_TEXT(BOOLEAN, "remote.log.delete.on.disable", "false", BOOLEANS, NULL,
           "Allows remote.storage.enable to be switched off, which deletes the records that are "
           "only in the bucket."),
TOPIC_TEXT(BOOLEAN, "remote.storage.enable", "false", BOOLEANS, NULL,
           "Tiered storage: records beyond local.retention.ms or local.retention.bytes are kept "
           "only in the bucket of topicfs.backup.url."),
TOPIC_NUMBER(LONG, "retention.bytes", "-1", -1, INT64_MAX, "log.retention.bytes",
             "Bytes a partition may hold before its oldest segments are deleted; -1: no limit."),
TOPIC_NUMBER(LONG, "retention.ms", "-1", -1, INT64_MAX, "log.retention.ms",
             "Milliseconds records are kept; -1, the default here, keeps them for ever."),
TOPIC_NUMBER(INT, "segment.bytes", "1073741824", 1048576, INT32_MAX, "log.segment.bytes",
             "The size in bytes at which a new segment file begins."),
TOPIC_NUMBER(INT, "segment.index.bytes", "10485760", 4, INT32_MAX, "log.index.size.max.bytes",
             "The most bytes an index of a segment may take."),
TOPIC_NUMBER(LONG, "segment.jitter.ms", "0", 0, INT64_MAX, "log.roll.jitter.ms",
             "A random time of up to this many milliseconds is subtracted from segment.ms, so that "
             "the segments of many partitions are not all closed at the same moment."),
TOPIC_NUMBER(LONG, "segment.ms", "604800000", 1, INT64_MAX, "log.roll.ms",
             "Milliseconds after which a segment that holds records is closed."),
TOPIC_TEXT(STRING, "topicfs.durability", "fsync", "fsync,replicated", "topicfs.durability",
           "When a replica acknowledges a record. With fsync, the record must be on its disk. "
           "With replicated, it need only be in memory, as in Kafka."),
TOPIC_TEXT(BOOLEAN, "topicfs.schema.foreign.ids", "false", BOOLEANS, NULL,
           "Set this if the records have the schema ids of another registry. Views such as "
           ".decoded then use an id only if it belongs to the subject TOPIC-key or TOPIC-value."),
TOPIC_TEXT(LIST, "topicfs.schema.payload.validation", "", "key,value", NULL,
           "Lists the parts of a record to validate: key, value or both. The node checks the "
           "schema id of each listed part, and that its bytes are valid under that schema."),
TOPIC_TEXT(BOOLEAN, "unclean.leader.election.enable", "false", BOOLEANS,
           "unclean.leader.election.enable",
           "Lets a replica that may lack committed records become leader, when no replica that has "
           "them all is available."),
