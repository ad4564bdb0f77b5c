# A subject gets versions on each node, while its records and _schemas move and a node restarts.
cluster nodes=3
create topic=a replicas=1,2
produce topic=a
schemas topic=a writer=append checks=yes reader=follow file=.follow/.decoded/0 at=no-replica
schemas topic=a writer=produce-tx reader=table how=query at=client
retention
move
kill node=1
