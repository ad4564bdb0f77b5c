# A cut-off node answers with old metadata. The standby must follow the new leaders and partitions of the others.
cluster nodes=3 wire=yes
create topic=a replicas=1,2,3 partitions=3
produce topic=a
standby topic=a
network fault=node-cut at=controller
heal
network fault=node-cut at=other
add-partition
