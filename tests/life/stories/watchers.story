# Programs that wait by inotify or follow a name get each record once, on every kind of mount.
cluster nodes=3
create topic=a replicas=1,2
produce topic=a
rsyslog topic=a at=no-replica
tail-F topic=a at=leader tools=rust
tail-F topic=a at=follower tools=busybox
tail-f topic=a at=client tools=rust
create topic=b replicas=1,2
produce topic=b
rsyslog topic=b at=leader
rsyslog topic=b at=client
tail-f topic=b file=.json/0@-10 at=follower tools=rust
tail-f topic=b file=.all at=no-replica tools=rust
retention
restart
kill node=1
