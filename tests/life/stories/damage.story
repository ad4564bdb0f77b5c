# Damaged files are repaired from the other replicas and the backup, and no loss spreads.
cluster nodes=3 backup=yes
create topic=a replicas=1,2,3
produce-tx topic=a
create topic=b replicas=2,1 policy=compact
produce topic=b
compaction
lose node=1 also=era
flip node=2
flip-apart
flip-alike
scrub
