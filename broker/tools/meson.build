# broker/daemon links the program, so that it lies beside the others.
tools_sources = files(
    'acls.c',
    'admin.c',
    'cluster.c',
    'configs.c',
    'connection.c',
    'console.c',
    'console_consumer.c',
    'console_producer.c',
    'groups.c',
    'login.c',
    'main.c',
    'properties.c',
    'tool.c',
    'topic_description.c',
    'topics.c',
)
