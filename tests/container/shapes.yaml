# SPDX-License-Identifier: Apache-2.0
# One broker for each shape that compose files for Kafka's images have. shapes.sh reaches each at its published port.
# The test runs a real ZooKeeper at the gateway's address, and each broker has its own chroot there.
x-broker: &broker
  image: localhost/topicfs
  extra_hosts: ["zookeeper:10.89.7.1"]

services:
  # cp-kafka with ZooKeeper and without an id. The listeners come from the advertised ones.
  confluent-zookeeper:
    <<: *broker
    ports: ["9101:9101"]
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9101
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_MAX_REQUEST_SIZE: 2000000
      KAFKA_LOG4J_ROOT_LOGLEVEL: WARN
      CONFLUENT_SUPPORT_METRICS_ENABLE: "false"
    healthcheck: {test: nc -z localhost 9101}

  # cp-kafka as its own voter, with a service that makes its topic.
  confluent-kraft:
    <<: *broker
    hostname: confluent-kraft
    ports: ["9102:9102"]
    environment:
      CLUSTER_ID: c2hhcGVzLW9mLWthZmthcw
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@confluent-kraft:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
      KAFKA_LISTENERS: INSIDE://confluent-kraft:29092,QUORUM://confluent-kraft:29093,HOST://:9102
      KAFKA_ADVERTISED_LISTENERS: INSIDE://confluent-kraft:29092,HOST://localhost:9102
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,QUORUM:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_LOG_DIRS: /var/lib/kafka/kraft
    healthcheck: {test: kafka-broker-api-versions --bootstrap-server confluent-kraft:29092}
  topics:
    image: localhost/topicfs
    depends_on: [confluent-kraft]
    environment: {KAFKA_BROKER_ID: unused, KAFKA_ZOOKEEPER_CONNECT: unused}
    command: >
      bash -c 'cub kafka-ready -b confluent-kraft:29092 1 120 &&
      kafka-topics --bootstrap-server confluent-kraft:29092 --create --topic made --partitions 3'

  # The first cp-kafka images with KRaft needed their scripts edited.
  confluent-edited:
    <<: *broker
    ports: ["9103:9103"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:9103,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9103
    command:
      - bash
      - -ec
      - |
        cd /etc/confluent/docker
        sed -i /ZOOKEEPER/d configure
        echo "kafka-storage format -t $$(kafka-storage random-uuid) -c /etc/kafka/kafka.properties" >> ensure
        exec ./run

  # cp-server with its commercial features, and an id other than 1.
  confluent-server:
    <<: *broker
    ports: ["9104:9104"]
    environment:
      KAFKA_BROKER_ID: 101
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/server
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9104
      KAFKA_METRIC_REPORTERS: io.confluent.metrics.reporter.ConfluentMetricsReporter
      KAFKA_CONFLUENT_BALANCER_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_CONFLUENT_SCHEMA_REGISTRY_URL: http://localhost:8081
      KAFKA_KAFKA_REST_CLIENT_SECURITY_PROTOCOL: PLAINTEXT
      KAFKA_JMX_PORT: 9999
    healthcheck: {test: kafka-cluster cluster-id --bootstrap-server localhost:9104}

  # cp-kafka with SASL over TLS, users in a variable, and an authorizer of Kafka 2.
  confluent-secured:
    <<: *broker
    ports: ["9105:9105"]
    volumes: ["./secrets:/etc/kafka/secrets:ro"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: SASL_SSL://localhost:9105
      KAFKA_SECURITY_INTER_BROKER_PROTOCOL: SASL_SSL
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG: |
        org.apache.kafka.common.security.plain.PlainLoginModule required \
          user_ann="of-ann";
      KAFKA_SSL_KEYSTORE_TYPE: PKCS12
      KAFKA_SSL_KEYSTORE_FILENAME: store.p12
      KAFKA_SSL_KEYSTORE_CREDENTIALS: password
      KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.auth.SimpleAclAuthorizer
      KAFKA_SUPER_USERS: User:ann

  # Bitnami with ZooKeeper, no id, and variables that are no keys of a broker.
  bitnami-zookeeper:
    <<: *broker
    ports: ["9106:9106"]
    volumes: ["bitnami:/bitnami"]
    environment:
      - ALLOW_PLAINTEXT_LISTENER=yes
      - KAFKA_CFG_ZOOKEEPER_CONNECT=zookeeper/bitnami
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9106
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9106
      - KAFKA_CFG_SEGMENT_BYTES=100000000
      - KAFKA_AUTO_CREATE_TOPICS=true
    healthcheck: {test: kafka-topics.sh --bootstrap-server localhost:9106 --list}

  # Bitnami with KRaft, an id from a command, and a script for the first start.
  bitnami-kraft:
    <<: *broker
    hostname: kafka-0
    ports: ["9107:9107"]
    volumes: ["./first:/docker-entrypoint-initdb.d:ro"]
    environment:
      - KAFKA_NODE_ID_COMMAND=hostname | cut -d - -f 2
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka-0:9093
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9107,CONTROLLER://:9093
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9107

  # Bitnami with an entry point that writes the JAAS file.
  bitnami-jaas:
    <<: *broker
    ports: ["9108:9108"]
    environment:
      KAFKA_CFG_ADVERTISED_HOST_NAME: localhost
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_PLAINTEXT://localhost:9108
      KAFKA_OPTS: -Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf
    entrypoint:
      - bash
      - -c
      - |
        cat > /opt/bitnami/kafka/config/kafka_jaas.conf << END
        KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="of-ann"; };
        END
        exec /entrypoint.sh /run.sh

  # Bitnami with PEM files, one user, and the path of the JAAS file that its image would make.
  bitnami-secured:
    <<: *broker
    user: "1001"
    ports: ["9109:9109"]
    volumes: ["./secrets:/opt/bitnami/kafka/config/certs:ro"]
    environment:
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_SSL://localhost:9109
      KAFKA_TLS_TYPE: PEM
      KAFKA_TLS_CLIENT_AUTH: none
      KAFKA_CLIENT_USER: ann
      KAFKA_CLIENT_PASSWORD: of-ann
      KAFKA_INTER_BROKER_USER: broker
      KAFKA_OPTS: -Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf
    command: sh -c '/opt/bitnami/scripts/kafka/setup.sh && exec /opt/bitnami/scripts/kafka/run.sh'

  # apache/kafka without a setting. Its health check is relative to /.
  apache-bare:
    <<: *broker
    ports: ["9092:9092"]
    healthcheck: {test: ./opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list}

  # apache/kafka with the project's file of variables, which has CR LF and also serves the application.
  apache-env-file:
    <<: *broker
    ports: ["9111:9111"]
    env_file: project.env
    volumes: ["apache:/tmp/kraft-combined-logs"]
    healthcheck: {test: ["CMD", "bash", "-c", ": < /dev/tcp/localhost/9111"]}

  # apache/kafka in the background of a command that makes a topic.
  apache-background:
    <<: *broker
    ports: ["9112:9112"]
    environment: {KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://localhost:9112"}
    command:
      - sh
      - -c
      - |
        /__cacert_entrypoint.sh /etc/kafka/docker/run &
        /opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9112 --create --topic made --partitions 3
        wait

  # Kafka's own script with a mounted file that has old and unknown keys.
  apache-properties:
    <<: *broker
    ports: ["9113:9113"]
    volumes: ["./server.properties:/etc/kafka/server.properties:ro"]
    command: /opt/kafka/bin/kafka-server-start.sh /etc/kafka/server.properties

  # wurstmeister with the keys from before listeners, and topics to make.
  wurstmeister:
    <<: *broker
    ports: ["9114:9092"]
    volumes: ["wurstmeister:/kafka"]
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/wurstmeister
      KAFKA_ADVERTISED_HOST_NAME: localhost
      KAFKA_ADVERTISED_PORT: 9114
      KAFKA_CREATE_TOPICS: "table:1:1:compact, made:3:1"
    healthcheck: {test: $$KAFKA_HOME/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list}

  # wurstmeister with a host name from a command, and the id 0.
  wurstmeister-command:
    <<: *broker
    ports: ["9115:9115"]
    command: [start-kafka.sh]
    environment:
      HOSTNAME_COMMAND: echo localhost
      KAFKA_BROKER_ID: 0
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181/command
      KAFKA_LISTENERS: IN://:9092,OUT://:9115
      KAFKA_ADVERTISED_LISTENERS: IN://:9092,OUT://_{HOSTNAME_COMMAND}:9115
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: IN:PLAINTEXT,OUT:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: IN
      KAFKA_CREATE_TOPICS: made:3:1

  # Debezium with ZooKeeper. Its variables have no prefix.
  debezium-zookeeper:
    <<: *broker
    ports: ["9116:9092"]
    volumes: ["debezium:/kafka/data"]
    environment: [ZOOKEEPER_CONNECT=zookeeper:2181/debezium, ADVERTISED_HOST_NAME=localhost, ADVERTISED_PORT=9116, "CREATE_TOPICS=made:3:1"]
    healthcheck: {test: /kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list}

  # Debezium with KRaft.
  debezium-kraft:
    <<: *broker
    ports: ["9117:9117"]
    command: /docker-entrypoint.sh start
    environment:
      CLUSTER_ID: changes
      NODE_ID: 5
      NODE_ROLE: combined
      KAFKA_CONTROLLER_QUORUM_VOTERS: 5@debezium-kraft:9093
      KAFKA_LISTENERS: PLAINTEXT://:9117,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9117

  # Strimzi, whose image also runs ZooKeeper.
  keeper:
    image: localhost/topicfs
    command: bin/zookeeper-server-start.sh config/zookeeper.properties
  strimzi-zookeeper:
    <<: *broker
    depends_on: [keeper]
    ports: ["9118:9118"]
    environment: {LOG_DIR: /tmp/logs, TOLD: "PLAINTEXT://localhost:9118"}
    command: sh -c 'bin/kafka-server-start.sh config/server.properties --override zookeeper.connect=keeper:2181 --override advertised.listeners=$$TOLD'

  # Strimzi with KRaft, which draws a cluster id at every start.
  strimzi-kraft:
    <<: *broker
    ports: ["9119:9119"]
    command:
      - sh
      - -ec
      - |
        export CLUSTER_ID=$$(./bin/kafka-storage.sh random-uuid)
        ./bin/kafka-storage.sh format --ignore-formatted --cluster-id $$CLUSTER_ID --config ./config/kraft/server.properties
        exec ./bin/kafka-server-start.sh ./config/kraft/server.properties \
          --override listeners=PLAINTEXT://:9119,CONTROLLER://:9093 --override advertised.listeners=PLAINTEXT://localhost:9119

volumes: {apache: {}, bitnami: {}, debezium: {}, wurstmeister: {}}
networks:
  default:
    ipam: {config: [{subnet: 10.89.7.0/24, gateway: 10.89.7.1}]}
