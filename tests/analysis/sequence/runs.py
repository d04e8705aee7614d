"""Short simulated runs that the tests of sequence diagrams share."""

from functools import cache

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.query import parse_query
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.run.output.capture import capture_run

_CLUSTER = """
lab: v2
name: messages
duration: 4s
cluster:
  brokers: 3
  controllers: {controllers}
  profile: fast
  config: {{offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}}
  topics: {{orders: {{replicas: [[b1, b2, b3]]}}, pay: {{replicas: [[b1], [b2]]}}}}
"""


def scenario(steps="", clients="p1: {produce: orders, rate: 4/s, acks: all}", controllers=1):
    return f"{_CLUSTER.format(controllers=controllers)}clients: {{{clients}}}\nsteps: [{steps}]\n"


CALM = scenario()
ELECTION = scenario("{id: crash, at: 1s, kill: active-controller}, {id: other, at: 1010ms, kill: b3}", controllers=3)
LOSS = scenario(
    "{id: lag, at: 600ms, hold: b1 -> brokers, apis: [Fetch], for: 2s}, {id: crash, at: 1100ms, kill: b1, for: 2500ms}",
    "p1: {produce: orders, rate: 4/s, acks: 1}",
)
GROUPS = scenario(
    "{id: join, at: 1s, start: w2}",
    "t1: {produce: pay, rate: 4/s, keys: 6, transactional-id: shop, transaction: 1s}, "
    "w1: {consume: pay, group: billing, config: {heartbeat.interval.ms: 500}}, "
    "w2: {consume: pay, group: billing, joins-later: true}, "
    "k1: {consume: pay, group: modern, config: {group.protocol: consumer}}, s1: {consume: pay, share-group: jobs}",
)


@cache
def conversation_of(text):
    return capture_run(make_plan(read_document(text)), 1, finds_harm=True)


def without_result(text):
    """Return a run as the playground has it: no harm is known yet."""
    return Conversation(conversation_of(text).trace, conversation_of(text).messages)


def diagram_of(text, query):
    return draw(conversation_of(text), parse_query(query))


def messages_of(diagram):
    return [row.message for row in diagram.all_rows() if row.message]


def events_of(diagram):
    return [(row.event.node, row.event.event.kind) for row in diagram.all_rows() if row.event]


def assert_replicated_before_response(messages):
    """Check the causal order of an acks=all write with two followers. `messages` are in the form of `--json`."""
    request, *fetches, response = messages
    leader = request["target"]
    assert (request["api"], request["is_response"]) == ("Produce", False)
    assert (response["api"], response["request_id"]) == ("Produce", request["id"])
    for follower in {"b1", "b2", "b3"} - {leader}:
        own = [one for one in fetches if follower in (one["source"], one["target"])]
        assert [(one["api"], one["source"], one["is_response"]) for one in own] == [
            ("Fetch", leader, True),
            ("Fetch", follower, False),
        ]
        served, confirmed = (one["fields"]["partitions"][0] for one in own)
        assert confirmed["fetch_offset"] == served["records"][-1]["last_offset"] + 1
    assert len(fetches) == 4
