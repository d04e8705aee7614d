lab: v2
name: compaction
duration: 28s
lesson:
  chapter: Retention and compaction
  title: Keeping the latest value of each key
  teaches: Compaction removes records that a later one with the same key has replaced. Offsets never change.
  terms:
    compaction: A cleanup by key instead of by age, selected with cleanup.policy=compact.
  opening: {at: 8s, view: records, focus: prices}
  predict: >-
    A compacted topic has eight prices for four products, with the product as the key. A new consumer reads it from the
    beginning after a compaction. What does it get?
  choices:
    - Exactly one price per product, renumbered from offset 0
    - At least the latest price of each product, at its original offset
    - All eight prices, because compaction only compresses them
  answer: At least the latest price of each product, at its original offset
  answer-check: [reads-everything, latest]
  observations: [reads-everything]
  moments:
    - at: 9s
      view: records
      focus: prices
      point: prices-0@7
      text: Tea has had four prices. Each was appended, and nothing has been removed yet.
      check: [leo(prices-0) == 8, compactions(prices-0) == 0]
    - when: compactions(prices-0) == 1
      view: records
      focus: prices
      point: prices-0@2
      text: Compaction has removed three replaced prices. The other records keep their offsets.
      check: [leo(prices-0) == 8]
    - at: 27s
      view: records
      focus: prices
      point: prices-0@4
      text: >-
        Catalog has read five records, with two prices for tea. Record 7 is in the active segment, so it has not
        replaced record 4 yet.
      terms:
        active segment: The segment that receives new records. Compaction ignores it.
      check: [consumed(Catalog) == 5]
  explains: >-
    Compaction runs in the background and keeps at least the last record of each key, so a consumer can rebuild the
    current state from a short log. It must still expect older values and gaps in the offsets. To delete a key, write a
    tombstone: a record with that key and no value.
  change:
    variant: delete
    at: 27s
    view: records
    focus: prices
    point: Catalog
    text: Use cleanup.policy=delete, which is the default.
    result: Without compaction, Catalog reads all eight prices, including the outdated ones.
    check: [consumed(Catalog) == 8]
  in-production:
    metric: LogEndOffset counts every record that was written, so it does not show how many remain.
    check: [offsets-remain]
    config: cleanup.policy=compact. max.compaction.lag.ms limits how long a replaced value can wait for compaction.
  mistakes:
    - Expecting a compacted topic to hold exactly one record per key.
  read: ["Kafka documentation: Design, Log Compaction"]
cluster:
  brokers: 1
  controllers: 1
  topics: {prices: {config: {cleanup.policy: compact, segment.ms: 5500}}}
clients:
  Shop: {produce: prices, rate: 1/s, count: 8, keys: [tea, rice, tea, jam, tea, jam, milk, tea], values: [$2, $1, $3, $4, $4, $5, $2, $6]}
  Catalog: {consume: prices, starts: 25s, config: {auto.offset.reset: earliest}}
expect:
  - {id: reads-everything, sometimes: consumed(Catalog) == 8, verdict: violated}
  - {id: reads-five, sometimes: consumed(Catalog) >= 5}
  - {id: latest, finally: compaction-keeps-the-latest}
  - {id: offsets-remain, sometimes: "metric(LogEndOffset, prices-0) == 8", optional: true}
variants:
  delete:
    patch: {cluster: {topics: {prices: {config: {cleanup.policy: delete}}}}, expect: {latest: null}}
    verdicts: {reads-everything: holds}
