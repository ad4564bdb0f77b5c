# A saved position skips nothing after a removal: beside another reader, and on `topicfs mount`.
cluster nodes=1
create topic=a
produce topic=a
tail-f topic=a file=0
logtail topic=a file=0
create topic=b policy=compact
produce topic=b
read topic=b file=.kv/0 pace=slow
logtail topic=b file=.kv/0
create topic=c policy=compact
tx topic=c
logtail topic=c file=0 at=client
delete-records keep=100
compaction
compaction
retention
