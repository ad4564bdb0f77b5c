# The nodes' idle connections are reset. An ack through another node must still reach the reader.
cluster nodes=3 wire=yes
create topic=a replicas=1,2,3 partitions=2
produce topic=a
http-claim topic=a type=share holds=no
network fault=name-server-dead at=other
heal
network fault=name-server-dead at=controller
heal
