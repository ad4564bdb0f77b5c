# The open transaction keeps the standby waiting for safe offsets. A sleep in that wait must not delay its next pass.
cluster nodes=3
create topic=b replicas=1,3 policy=compact,delete partitions=1 size=100
produce topic=b
standby topic=b suffers=nothing ends=copying
create topic=d replicas=1,3,2 policy=delete partitions=1 size=100 inherits=yes
tx topic=d at=follower
elect
restart node=each
stop node=1
days
