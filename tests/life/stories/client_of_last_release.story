# A leader of an older release may not tell that it has compacted.
cluster nodes=1 release=yes
create topic=a policy=compact
produce topic=a
logtail topic=a file=.kv/0 at=client
compaction
compaction
