"""The consumer config of the applications whose causes are tested."""

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
