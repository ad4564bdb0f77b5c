# Users of HTTP go on across restarts. A stream that has slept through retention is told so.
cluster nodes=3 rules=key
create topic=a replicas=1,2 partitions=2
post topic=a
http topic=a file=.follow/.json/all@start at=no-replica resumes=other
http topic=a file=.follow/all form=plain
http topic=a file=.follow/.parsed/0@50 sleeps=yes
create topic=b replicas=2,3 policy=compact
post topic=b to=tx
http-claim topic=b
restart
retention
add-partition
