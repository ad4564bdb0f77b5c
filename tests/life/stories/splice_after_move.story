# Rust's cat uses splice(2). It must get the newest records after the node has lost its replica.
cluster nodes=3
create topic=f replicas=1,2 policy=compact,delete partitions=1 size=1000
append-buffered topic=f at=leader
cat topic=f file=0 at=leader tools=rust
kill node=1
stop node=1
move
