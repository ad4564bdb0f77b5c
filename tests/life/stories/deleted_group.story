# A tidying tool leaves an idle group its offsets, and a deleted group comes back after a crash.
cluster nodes=1
create topic=a partitions=2
produce topic=a
bookmark topic=a
pipe topic=a
tidy
rmdir
kill
