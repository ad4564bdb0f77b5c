# Each way to read a table, across a removal, a new day and a restart.
cluster nodes=1
create topic=a
produce-tx topic=a
table topic=a how=export
table topic=a how=halves
table topic=a how=finished at=client
create topic=b policy=compact values=orders
append topic=b
table topic=b how=keys
table topic=b how=query folder=.parquet-portable
days
retention
kill
