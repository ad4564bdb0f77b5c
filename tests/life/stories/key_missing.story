# A node that restarts without a key lets no stranger in, keeps its guests, and deletes nothing.
cluster nodes=3 rules=key defaults=compact
create topic=a replicas=1,2,3 policy=compact inherits=yes
guest-produce topic=a
guest topic=a via=mount
stranger topic=a via=kafka
stranger topic=a via=mount sees=yes
create topic=b replicas=1,2
guest-append topic=b at=follower
guest topic=b via=files
stranger topic=b via=files
omit node=2 key=authorizer.class.name by=kill
omit node=2 key=log.cleanup.policy
omit node=2 key=delete.topic.enable
