# `topicfs mount` learns of a new partition only by asking.
cluster nodes=1
create topic=a
produce topic=a
follow topic=a file=.follow/all at=client
create topic=b
produce topic=b
tail-f topic=b file=.json/all at=client
create topic=c
produce topic=c
tail-f topic=c file=.all at=client tools=rust
create topic=d
produce topic=d
cat topic=d file=.all at=client
add-partition
