# Damaged files are repaired from the other replicas and the backup, and no loss spreads.
cluster nodes=3 backup=yes
create topic=a replicas=1,2,3
produce-tx topic=a
reread topic=a client=kcat
create topic=b replicas=2,1 policy=compact
produce topic=b
cat topic=b file=.kv/0 at=client
create topic=d replicas=2,3
produce topic=d
cat topic=d file=0@-1h at=client
create topic=c replicas=2,1
produce topic=c
cat topic=c file=0 at=no-replica
back  # No node is away, so this is only a turn.
flip node=3 when=stopped
flip node=1 when=stopped
flip node=2
compaction
lose node=1 also=era
flip-apart
flip-alike
scrub
