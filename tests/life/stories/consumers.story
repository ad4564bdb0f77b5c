# Kafka's clients go on in their groups after a crash and a removal, and repeat nothing that they have committed.
cluster nodes=1
create topic=a policy=compact,delete
produce-tx topic=a
consume topic=a client=kcat pace=slow
consume topic=a client=kafkajs pace=idle isolation=uncommitted
consume topic=a client=kafka-python pace=slow isolation=uncommitted
consume topic=a client=librdkafka
group topic=a
kill
retention
add-partition
reread topic=a client=kafka-python isolation=uncommitted
