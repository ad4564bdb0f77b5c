# A link between two nodes is cut while retention acts, and then the controller is cut off. Users of the other nodes go on.
cluster nodes=3 wire=yes
create topic=a replicas=1,2,3 partitions=3
produce-tx topic=a
tail-f topic=a file=.all at=follower
cat topic=a file=.all at=client
create topic=b replicas=3,1,2
append topic=b at=follower
cat topic=b at=leader
network fault=link-cut at=other
retention
heal
network fault=node-cut at=controller
heal
