# A tail that is held up goes on at its place after a removal, also in a selection of the whole topic.
cluster nodes=1
create topic=a
produce topic=a
tail-f topic=a file=.all@end at=client pace=idle tools=rust
create topic=b
produce topic=b
tail-f topic=b file=.all@end pace=idle tools=rust
back  # No node is away, so this is only a turn.
delete-records keep=0
back  # No node is away, so this is only a turn.
