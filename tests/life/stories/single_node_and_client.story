# A single node counts its text anew at a restart, and keeps its leader epoch.
cluster nodes=1
create topic=a
produce topic=a
tail-f topic=a file=0 at=client
create topic=b
produce topic=b
tail-f topic=b file=0@end at=client tools=busybox
create topic=c
produce topic=c
tail-F topic=c file=.json/0 at=client
delete-records
kill
delete-records
restart
delete-records
kill
