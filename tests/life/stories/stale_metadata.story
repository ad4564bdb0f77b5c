# A client's mount must not keep asking a node that is cut off, or it misses the new partition.
cluster nodes=3 wire=yes
create topic=d replicas=3,2,1 partitions=2 size=100
tx topic=d at=follower
queue topic=d file=next.json at=client tools=busybox
network fault=node-only-outgoing at=other
add-partition
heal
