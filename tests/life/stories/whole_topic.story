# A reader of a whole topic waits for a partition without a leader, and passes a leader's damage.
cluster nodes=3
create topic=a replicas=2
produce topic=a
read topic=a file=.all at=no-replica
stop node=2
create topic=b replicas=1,3
produce topic=b
cat topic=b file=.all at=leader
create topic=c replicas=1,2
produce topic=c
cat topic=c file=.kv/all at=follower
flip node=1
