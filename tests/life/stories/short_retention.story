# A short retention in one node's file deletes nothing. It acts when the last node has it too.
cluster nodes=3
create topic=a replicas=1,2,3 inherits=yes
produce topic=a
create topic=b replicas=1,2
produce topic=b
differ node=2 key=log.retention.ms
roll node=3 by=size
