# An open file keeps its place when records are removed and the node restarts.
cluster nodes=1
create topic=a policy=compact
produce-tx topic=a
follow topic=a file=.follow/.decoded/0@end
create topic=b
produce topic=b
stranger topic=b via=mount
follow topic=b file=.follow/0
create topic=c
append topic=c
read topic=c file=0 pace=slow
create topic=d policy=compact
produce topic=d
read topic=d file=0 pace=slow
compaction
retention
restart
kill
