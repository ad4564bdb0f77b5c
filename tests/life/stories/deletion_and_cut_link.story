# Records are deleted while a leader cannot reach a follower whose node is up. That follower deletes them later.
cluster nodes=3 wire=yes
create topic=a replicas=2,1,3 partitions=2
produce topic=a
tail-F topic=a at=leader
create topic=b replicas=3,1,2 partitions=2
produce topic=b
group topic=b
network fault=link-cut-to at=other
add-partition
delete-records keep=30
heal
