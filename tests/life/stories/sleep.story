# A read that is under way while the machine sleeps must not take that time for the leader's silence.
cluster nodes=3
create topic=c replicas=3,2 policy=delete partitions=1 size=100 inherits=yes
append topic=c at=follower
follow topic=c file=.follow/.decoded/0@50 at=no-replica pace=keen tools=gnu
days
days
