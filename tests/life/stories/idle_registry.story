# Nobody asks two of the nodes for schemas until the cleaner has removed the tombstone of a deleted subject.
cluster nodes=3
create topic=a replicas=1,2 policy=compact
produce topic=a
schemas topic=a asks=one
compaction
compaction
days
days
