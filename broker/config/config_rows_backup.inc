/* SPDX-License-Identifier: Apache-2.0 */
/* The backup, and tiers in its bucket. */
NODE_NUMBER(LONG, "topicfs.backup.interval.ms", "10000", 10, 86400000, LIVE, SAME,
            "Milliseconds between two checkpoints of the backup, while something changes."),
NODE_NUMBER(LONG, "topicfs.backup.age.max.ms", "120000", 100, INT64_MAX / 4, LIVE, SAME,
            "The age in milliseconds above which .health says that the backup is behind. A value "
            "below three times topicfs.backup.interval.ms is raised to that."),
NODE_NUMBER(LONG, "topicfs.backup.check.ms", "3600000", 1000, INT64_MAX / 4, LIVE, SAME,
            "Milliseconds between two checks that the bucket has all objects of the backup."),
NODE_NUMBER(LONG, "topicfs.backup.keep.ms", "604800000", 1000, INT64_MAX / 4, LIVE, KEEPS,
            "Milliseconds for which the backup keeps one checkpoint of each hour, and the last "
            "checkpoint before a topic was deleted or a partition lost records. The hour is a 24th "
            "of topicfs.backup.grace.ms, so it changes with that key. For other checkpoints, see "
            "WHAT IS KEPT in topicfs-backup(7)."),
NODE_NUMBER(LONG, "topicfs.backup.grace.ms", "86400000", 1000, INT64_MAX / 4, LIVE, KEEPS,
            "The backup keeps every checkpoint for at least this many milliseconds after the next "
            "one was written, and removes no object that is younger than this. An upload or "
            "checkpoint that takes more than a quarter of this time is abandoned."),
NODE_NUMBER(INT, "topicfs.backup.piece.bytes", "16777216", 1024, 268435456, LIVE, SAME,
            "Bytes of one partition that the backup stores as one object."),
NODE_NUMBER(LONG, "remote.log.manager.copy.max.bytes.per.second", "9223372036854775807", 1,
            INT64_MAX, LIVE, OWN,
            "The most bytes of pieces that a node uploads in a second, for all topics together. "
            "The limit does not apply to the newest records, which are uploaded as tails with each "
            "checkpoint."),
NODE_NUMBER(LONG, "topicfs.backup.piece.ms", "21600000", 10, INT64_MAX / 4, LIVE, SAME,
            "If a partition has not filled a piece of topicfs.backup.piece.bytes within this many "
            "milliseconds, the backup stores a smaller piece."),
NODE_TEXT(STRING, "topicfs.backup.leave.generation", NULL, NULL, LIVE, SAME,
          "Makes the cluster stop writing to a generation of the backup. Give the first 8 or more "
          "hexadecimal digits of the generation's id. The cluster then begins a new generation, "
          "and uploads everything again."),
NODE_NUMBER(LONG, "topicfs.backup.cache.bytes", "1073741824", 0, INT64_MAX / 4, LIVE, OWN,
            "The size in bytes of the cache for records that were read from the bucket. The cache "
            "is in the data directory."),
NODE_NUMBER(LONG, "log.remote.copy.lag.bytes", "-1", -1, INT64_MAX, LIVE, OWN,
            ACCEPTED(NO_COPY_LAG)),
NODE_NUMBER(LONG, "log.remote.copy.lag.ms", "0", -1, INT64_MAX, LIVE, OWN,
            ACCEPTED(NO_COPY_LAG)),
NODE_NUMBER(LONG, "log.local.retention.bytes", "-2", -2, INT64_MAX, LIVE, SAME,
            "The default of local.retention.bytes."),
NODE_NUMBER(LONG, "log.local.retention.ms", "-2", -2, INT64_MAX, LIVE, SAME,
            "The default of local.retention.ms."),
NODE_NUMBER(INT, "remote.fetch.max.wait.ms", "500", 1, INT32_MAX, LIVE, OWN,
            "Milliseconds that a fetch waits for tiered records from the bucket, if it has no "
            "other records to return. This applies even if the client asked for a shorter wait."),
NODE_NUMBER(LONG, "remote.list.offsets.request.timeout.ms", "30000", 1, INT64_MAX, LIVE, OWN,
            "Milliseconds that a search by time waits for the bucket, unless the client names a "
            "timeout."),
NODE_NUMBER(INT, "remote.log.reader.threads", "10", 1, INT32_MAX, LIVE, OWN,
            "Downloads of tiered records that a node runs at the same time."),
NODE_TEXT(BOOLEAN, "remote.log.storage.system.enable", "true", BOOLEANS, FIXED, SAME,
          "Whether topics may become tiered, which also needs topicfs.backup.url. Apache Kafka's "
          "default is false."),
