# Files that the last release has opened stay open, and their readers go on.
cluster nodes=1 release=yes
create topic=a
append topic=a
tail-F topic=a file=0
follow topic=a file=.follow/.json/0
read topic=a file=.kv/all pace=slow
logtail topic=a file=0
upgrade
restart
