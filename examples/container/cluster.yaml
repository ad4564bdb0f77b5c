# SPDX-License-Identifier: Apache-2.0
# Three nodes with the variables of apache/kafka. Programs of the host connect to localhost:19092, 29092 or 39092, other
# services to kafka-1:9092. Topics have three replicas, and any one node may fail.
x-shared: &shared
  CLUSTER_ID: 8xKpV2cTRlWm0YbNfJd4Hg
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: SERVICES://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: SERVICES:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: SERVICES
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0

services:
  kafka-1:
    image: localhost/topicfs
    ports: ["127.0.0.1:19092:9094"]
    volumes: ["data-1:/var/lib/kafka/data"]
    environment:
      <<: *shared
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: SERVICES://kafka-1:9092,HOST://localhost:19092

  kafka-2:
    image: localhost/topicfs
    ports: ["127.0.0.1:29092:9094"]
    volumes: ["data-2:/var/lib/kafka/data"]
    environment:
      <<: *shared
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: SERVICES://kafka-2:9092,HOST://localhost:29092

  kafka-3:
    image: localhost/topicfs
    ports: ["127.0.0.1:39092:9094"]
    volumes: ["data-3:/var/lib/kafka/data"]
    environment:
      <<: *shared
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: SERVICES://kafka-3:9092,HOST://localhost:39092

volumes:
  data-1:
  data-2:
  data-3:
