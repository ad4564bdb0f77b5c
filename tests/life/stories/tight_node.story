# A node with little memory is flooded, killed and given more replicas. No other user notices.
cluster nodes=3 tight=yes backup=yes
create topic=a replicas=1,2,3 partitions=2
create topic=b replicas=2,1 policy=compact
append-buffered topic=a at=leader
produce-tx topic=b
tail-f topic=a at=leader
group topic=a file=take.json at=leader
table topic=b at=follower
http topic=a at=leader
consume topic=b client=kcat
flood
kill node=1
compaction
away node=2
flood
back
move
