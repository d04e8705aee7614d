apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shop}
spec:
  kafka:
    rack: {topologyKey: topology.kubernetes.io/zone}
    config: {default.replication.factor: 3, min.insync.replicas: 2, auto.create.topics.enable: false}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: quorum, labels: {strimzi.io/cluster: shop}}
spec: {replicas: 3, roles: [controller]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: data, labels: {strimzi.io/cluster: shop}}
spec: {replicas: 4, roles: [broker]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: carts, labels: {strimzi.io/cluster: shop}}
spec: {topicName: Shop_Carts, partitions: 2, config: {retention.ms: 3600000}}
---
apiVersion: v1
kind: Secret
stringData: {password: hunter2}
