# A seek meets the leader's damage, and the next leader has compacted less.
cluster nodes=3
create topic=c replicas=2,1 policy=compact partitions=1 size=100
produce topic=c
logtail topic=c file=.json/0 at=no-replica
pipe topic=c
scrub
absence node=1
absence node=3
scrub
flip node=2
