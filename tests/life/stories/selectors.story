# An open file resolves its selector once.
cluster nodes=1
create topic=a
produce topic=a
tail-f topic=a file=.json/0@end
tail-f topic=a file=0@-10 tools=busybox
create topic=b policy=compact
append topic=b
tail-F topic=b file=.raw/0@50
tail-f topic=b file=.json/0@-1h at=client pace=slow
days
