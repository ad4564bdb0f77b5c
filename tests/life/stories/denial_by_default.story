# A node that was founded for other machines refuses strangers, also while it is upgraded and restarts.
cluster nodes=1 rules=default release=yes
create topic=a
guest-append topic=a
guest topic=a via=kafka
stranger topic=a via=kafka sees=yes
stranger topic=a via=mount
stranger topic=a via=files sees=yes
upgrade
stop
