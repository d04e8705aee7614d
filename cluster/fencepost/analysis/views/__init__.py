"""What does the web UI draw? Frames: the changes that each trace event makes to one flat state.

The page has no model of Kafka. It keeps every value that a key has had, so it can show any instant, and its views only
read keys. Each module in `folds` documents the keys that it writes, and follows three rules:

    A fold reads the model, which has already applied the event, and never changes it.
    A value is not mutated after it is put, because earlier frames refer to it. None removes a key.
    A page that opens late must reach the same state, so a fold can be restored from what the brokers report.

For example, when b2 is killed, its frame sets `node/b2/state` to "killed" and `partition/orders-0/leader` to None.
`partition/orders-0/elected` stays "b2" until a later frame has the controller's election.
"""
