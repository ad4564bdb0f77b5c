/* SPDX-License-Identifier: Apache-2.0 */
/* The backup, and tiers in its bucket. */
NODE_NUMBER(LONG, "topicfs.backup.interval.ms", "10000", 10, 86400000, LIVE,
            "Milliseconds between two checkpoints of the backup, while something changes."),
NODE_NUMBER(LONG, "topicfs.backup.age.max.ms", "120000", 100, INT64_MAX / 4, LIVE,
            "The age in milliseconds above which .health says that the backup is behind; at least "
            "three intervals."),
NODE_NUMBER(LONG, "topicfs.backup.keep.ms", "604800000", 1000, INT64_MAX / 4, LIVE,
            "For how long checkpoints are kept, and with them the records of deleted topics."),
NODE_NUMBER(LONG, "topicfs.backup.grace.ms", "86400000", 1000, INT64_MAX / 4, LIVE,
            "No object of the backup is removed before it is this old, and no checkpoint is "
            "thinned out. A round or an upload that has taken a quarter of it is given up."),
NODE_NUMBER(INT, "topicfs.backup.piece.bytes", "16777216", 1024, 268435456, LIVE,
            "Bytes of one partition that the backup stores as one object."),
NODE_NUMBER(LONG, "remote.log.manager.copy.max.bytes.per.second", "9223372036854775807", 1,
            INT64_MAX, LIVE,
            "Bytes of pieces that a node uploads in a second, for all topics. The newest records "
            "go up with each checkpoint, and do not count."),
NODE_NUMBER(LONG, "topicfs.backup.piece.ms", "21600000", 10, INT64_MAX / 4, LIVE,
            "Milliseconds after which the backup stores a smaller piece of a slow partition."),
NODE_TEXT(STRING, "topicfs.backup.leave.generation", NULL, NULL, LIVE,
          "The first 8 or more digits of a generation that the cluster must not write to any more. "
          "It then begins a new one, and uploads everything again."),
