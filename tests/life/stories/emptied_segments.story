# Kafka's clients read past many segments that compaction has emptied.
cluster nodes=1
create topic=a policy=compact
produce topic=a
reread topic=a client=kcat
compaction empties=12
reread topic=a client=kafkajs
