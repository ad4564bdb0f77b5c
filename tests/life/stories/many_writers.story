# Many programs append to one file through the end of their node and of their leader, and a move. Its readers go on.
cluster nodes=3
create topic=a replicas=1,2
append-many topic=a at=leader
tail-F topic=a at=leader
rsyslog topic=a at=leader
logtail topic=a at=leader
create topic=b replicas=1,2,3 policy=compact
append-many topic=b at=client file=.kv/0
tail-f topic=b at=client file=.kv/0
kill node=1
move
restart node=1
