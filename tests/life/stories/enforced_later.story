# Rules are stored on an open cluster under running users, and then enforced node by node. Only the stranger is refused.
cluster nodes=3 rules=stored
create topic=a replicas=1,2,3
guest-produce topic=a
guest topic=a via=mount
tail-F topic=a
create topic=b replicas=1,2
guest-append topic=b at=follower
guest topic=b via=kafka
enforce
stranger topic=a via=kafka
