# SPDX-License-Identifier: Apache-2.0
# In the style of apache/kafka: TLS from JKS stores, with certificates for clients, and a mounted server.properties.
services:
  kafka:
    image: localhost/topicfs
    ports: ["9393:9393"]
    volumes: ["./secrets:/etc/kafka/secrets:ro", "./config:/mnt/shared/config:ro"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: SSL://localhost:9393,PLAINTEXT://kafka:9092
      KAFKA_SSL_KEYSTORE_FILENAME: keystore.jks
      KAFKA_SSL_KEYSTORE_CREDENTIALS: password
      KAFKA_SSL_KEY_CREDENTIALS: password
      KAFKA_SSL_TRUSTSTORE_FILENAME: truststore.jks
      KAFKA_SSL_TRUSTSTORE_CREDENTIALS: password
      KAFKA_SSL_CLIENT_AUTH: required
      KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: ""
    healthcheck:
      test: bash -c 'echo > /dev/tcp/localhost/9092'
      interval: 1s
      retries: 100
  topics:
    image: localhost/topicfs
    depends_on:
      kafka:
        condition: service_healthy
    # The mounted file gives the number of partitions.
    command: kafka-topics --bootstrap-server kafka:9092 --create --topic orders
