# A node that was away for days shows no deleted key and no aborted record.
cluster nodes=3
create topic=a replicas=3,2,1 policy=compact values=orders
produce-tx topic=a
windows topic=a
create topic=b replicas=1,3 policy=compact
append topic=b at=no-replica
away node=3
days
back
