lab: v2
name: spread-keys
duration: 20s
lesson:
  title: Spread orders over all partitions
  teaches: A record's key decides its partition.
  terms:
    partitions: A topic is split into partitions. Each is a list of records that only grows.
    key: A label on a record, here the customer's name.
  exercise:
    task: The topic has three partitions, but every order lands in the same one. Try changing the key of p1's orders.
    yours: [steps, duration]
    solution: {steps: [{id: customers, at: 1s, reconfigure: {client: p1, keys: [alice, bob, carol, dave, erin, frank]}}]}
    wrong:
      no-keys: {steps: [{id: plain, at: 1s, reconfigure: {client: p1, keys: none}}]}
      fixed-partitions:
        steps:
          - {id: second, at: 1s, reconfigure: {client: p1, partition: 1}}
          - {id: third, at: 4s, reconfigure: {client: p1, partition: 2}}
    mission:
      picture: topic
      controls: [keys]
      goals:
        - text: Orders have different keys
          when: [keys(p1) > 1, stored-keys(orders) > 1]
          hints:
            - when: [keys(p1) == 1]
              text: Every order has the same key. What if the shop had more customers?
              action: keys p1 6
            - when: [pinned(p1)]
              text: p1 writes to one fixed partition, whatever the key.
              action: route p1 all
            - when: [keys(p1) == 0]
              text: >-
                Without keys, p1 takes the partitions in turn. By default, a producer would switch about every 16 KB.
                Either way, one customer's orders can be read out of order. Give them keys.
              action: keys p1 6
              blocks: true
        - text: Every partition has a customer
          when: [stored-keys(orders-0) > 0, stored-keys(orders-1) > 0, stored-keys(orders-2) > 0]
          requires: [keys(p1) > 1]
          hints:
            - when: [pinned(p1)]
              text: p1 writes to one fixed partition, whatever the key.
              action: route p1 all
            - when: [keys(p1) < 6]
              text: One key always goes to one partition, so p1's {keys(p1)} keys cannot fill three.
              action: keys p1 6
              blocks: true
      why: >-
        The producer hashes each key to choose a partition, so one customer's orders stay together and in order.
        The load spreads evenly only if there are many more keys than partitions.
cluster:
  brokers: 3
  controllers: 3
  topics: {orders: {partitions: 3, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 1/s, keys: [alice]}
