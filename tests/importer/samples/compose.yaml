x-kafka: &kafka
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 7@two:9093
  KAFKA_MIN_INSYNC_REPLICAS: ${MIN_ISR:-2}
  KAFKA_SSL_KEY_PASSWORD: hunter2
services:
  one:
    image: example/kafka:3.9
    environment:
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_MIN_INSYNC_REPLICAS=2
      - KAFKA_CREATE_TOPICS=prices:2:2:compact
  two:
    image: apache/kafka:4.2.0
    environment:
      <<: *kafka
      KAFKA_NODE_ID: 7
  setup:
    image: apache/kafka:4.2.0
    command: sh create-topics.sh
    environment: {KAFKA_BROKER_ID: ignored}
  console:
    image: example/kafka-console
    environment: {KAFKA_BROKERS: "one:9092"}
