# SPDX-License-Identifier: Apache-2.0
# In the style of cp-kafka: each node binds its own name.
x-shared: &shared
  CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qk
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
  KAFKA_JMX_PORT: 9101
  KAFKA_JMX_HOSTNAME: localhost
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:29193,2@kafka-2:29193,3@kafka-3:29193
services:
  kafka-1:
    image: localhost/topicfs
    ports: ["19092:9092"]
    hostname: kafka-1
    environment:
      <<: *shared
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://kafka-1:29192,CONTROLLER://kafka-1:29193,PLAINTEXT_HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-1:29192,PLAINTEXT_HOST://localhost:19092
  kafka-2:
    image: localhost/topicfs
    ports: ["29092:9092"]
    hostname: kafka-2
    environment:
      <<: *shared
      KAFKA_NODE_ID: 2
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://kafka-2:29192,CONTROLLER://kafka-2:29193,PLAINTEXT_HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-2:29192,PLAINTEXT_HOST://localhost:29092
  kafka-3:
    image: localhost/topicfs
    ports: ["39092:9092"]
    hostname: kafka-3
    environment:
      <<: *shared
      KAFKA_NODE_ID: 3
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://kafka-3:29192,CONTROLLER://kafka-3:29193,PLAINTEXT_HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-3:29192,PLAINTEXT_HOST://localhost:39092
