# SPDX-License-Identifier: Apache-2.0
# In the style of bitnami/kafka: ids from 0, an advertised listener without a host, users, and a volume at /bitnami.
services:
  kafka:
    image: localhost/topicfs
    user: "1001"
    ports: ["9292:9292", "9293:9293"]
    volumes: ["data:/bitnami", "./secrets:/run/passwords:ro"]
    environment:
      - ALLOW_PLAINTEXT_LISTENER=yes
      - BITNAMI_DEBUG=true
      - KAFKA_ENABLE_KRAFT=yes
      - KAFKA_KRAFT_CLUSTER_ID=abcdefghijklmnopqrstuv
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093,EXTERNAL://:9292,CLIENT://:9293
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:9092,EXTERNAL://localhost:9292,CLIENT://localhost:9293
      - KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CLIENT:SASL_PLAINTEXT
      - KAFKA_CFG_GROUP_INITIAL_REBALANCE_DELAY_MS=0
      - KAFKA_CLIENT_USERS=ann,bob
      - KAFKA_CLIENT_PASSWORDS_FILE=/run/passwords/list
    healthcheck:
      test: kafka-topics.sh --list --bootstrap-server localhost:9092
      interval: 1s
      retries: 100
  topics:
    image: localhost/topicfs
    depends_on:
      kafka:
        condition: service_healthy
    command: /opt/bitnami/kafka/bin/kafka-topics.sh --create --topic orders --partitions 3 --bootstrap-server kafka:9092
volumes:
  data:
