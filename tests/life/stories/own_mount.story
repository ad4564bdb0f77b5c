# One mount outlasts its only bootstrap node, and another is killed and replaced in each turn. Both log in.
cluster nodes=3 rules=key
create topic=a replicas=1,2,3
produce-tx topic=a
mount topic=a brokers=one at=leader file=.follow/all@start
mount topic=a sizes=yes ends=kill follower=tail-F file=.json/0
away node=1
retention
back
add-partition
