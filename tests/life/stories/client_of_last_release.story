# Today's `topicfs mount` learns that a leader of the last release has compacted.
cluster nodes=1 release=yes
create topic=a policy=compact
produce topic=a
logtail topic=a file=.kv/0 at=client
compaction
compaction
