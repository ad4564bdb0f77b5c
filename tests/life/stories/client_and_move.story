# `topicfs mount` writes one topic and follows another while their replicas move.
cluster nodes=3
create topic=a replicas=3,1,2
append topic=a at=client
create topic=b replicas=3,1 partitions=2
append topic=b at=follower
tail-f topic=b file=.all at=client pace=slow
cat topic=b file=.all at=client
move
