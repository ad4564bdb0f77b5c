# A standby misses retention and days of compaction, says so, and passes a drill.
cluster nodes=1 rules=key
create topic=a partitions=2
append topic=a
standby topic=a suffers=stop ends=drill
create topic=b policy=compact
produce-tx topic=b
standby topic=b
retention by=age
days
add-partition
