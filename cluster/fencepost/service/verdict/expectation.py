"""Decide which outputs a contract requires for each input."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from fencepost.scenario.language.programs.contract import Contract
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.fields import field_texts, has_any_value
from fencepost.service.recording.tracker import ANYWHERE, InputTracker, TrackedInput


def apply_contract(tracker: InputTracker, verify: Verify, contract: Contract) -> None:
    """Make a tracker count outputs as a contract says."""
    tracker.dead_letter_topics = frozenset(contract.dead_letter)
    tracker.sinks = frozenset(verify.sinks)
    tracker.routes = list(
        dict.fromkeys(verify.topic_of(name) for alternative in contract.one_of for name in alternative)
    )
    tracker.rule = Expectation(verify, contract, tracker.inputs).due if contract.counts_outputs else None
    # Equal outputs of one input are normal where the baseline had some. Without that knowledge, they are normal only
    # among the rows of the results command, whose topic is "": a query may print nothing but IDs.
    repeating = verify.learned.equal_outputs
    tracker.equal_outputs = frozenset([""] if repeating is None else map(verify.topic_of, repeating))


def is_ignored(contract: Contract, entry: TrackedInput) -> bool:
    """Whether the contract says that the service drops an input."""
    return has_any_value(entry.record, contract.ignore)


class Expectation:
    """The parts of a contract that count outputs per input. `inputs` may still grow."""

    def __init__(self, verify: Verify, contract: Contract, inputs: Sequence[TrackedInput]) -> None:
        self._contract = contract
        self._inputs = inputs
        self._expect = {verify.topic_of(name): counts for name, counts in contract.expect.items()}
        self._one_of = [
            {verify.topic_of(name): count for name, count in alternative.items()} for alternative in contract.one_of
        ]
        self._routes: dict[tuple[str, ...], dict[str, int]] = {}
        self._by_key: dict[object, list[TrackedInput]] = defaultdict(list)
        self._peers: list[Sequence[TrackedInput]] = []
        """For each input, those that share its `first-per` key. It is empty for an input that is ignored."""

    def due(self, entry: TrackedInput) -> Mapping[str, int]:
        """Return how many outputs an input must have in each destination.

        `expect` and the chosen alternative of `one-of` give a number per destination, and `pattern` multiplies it.
        Lists of numbers repeat over the inputs.
        """
        pattern, peers = self._contract.pattern or [1], self._peers_of(entry)
        # An input that is ignored has no peers. It yields nothing, and neither does one that repeats a `first-per` key.
        is_first_with_key = bool(peers) and _first_of(peers) is entry
        factor = pattern[entry.number % len(pattern)] if is_first_with_key else 0
        if not self._expect and not self._one_of:
            return {ANYWHERE: factor}
        due = {topic: counts[entry.number % len(counts)] for topic, counts in self._expect.items()}
        if self._one_of:
            due |= self._route(tuple(output.topic for output in entry.outputs))
        return {topic: factor * count for topic, count in due.items()}

    def _route(self, topics: tuple[str, ...]) -> dict[str, int]:
        """Return the outputs that `one-of` requires of an input whose outputs went to `topics`, by destination.

        The alternative that fits best applies. One that the outputs complete comes first, and then the one that
        accounts for the most outputs. The destinations of the other alternatives must get nothing.
        """

        def fit(alternative: dict[str, int]) -> tuple[bool, int]:
            matched = {topic: min(count, topics.count(topic)) for topic, count in alternative.items()}
            is_complete = matched == alternative
            return is_complete, sum(matched.values())

        if topics not in self._routes:
            nothing_anywhere = {topic: 0 for alternative in self._one_of for topic in alternative}
            self._routes[topics] = nothing_anywhere | max(self._one_of, key=fit)
        return self._routes[topics]

    def _peers_of(self, entry: TrackedInput) -> Sequence[TrackedInput]:
        """Return the inputs that have the same `first-per` key as an input, including itself. An ignored one has none.

        Inputs that were added since the last call are indexed first. Those with one key share a list, so an earlier
        input also sees its later peers. One without a key, or in an aborted transaction, is its own only peer.
        """
        names = self._contract.first_per
        for pending in self._inputs[len(self._peers) :]:
            key = field_texts(pending.record, names)
            has_key = any(text is not None for text in key)
            peers = self._by_key[key] if has_key and pending.injection != "aborted" else []
            if is_ignored(self._contract, pending):
                self._peers.append(())
            else:
                peers.append(pending)
                self._peers.append(peers)
        return self._peers[entry.number]


def _first_of(peers: Sequence[TrackedInput]) -> TrackedInput:
    """Return the input that counts as the first with its key.

    Partitions have no common order, so the first of any partition will do. So will an input before it that the service
    did not acknowledge, because it may have received that one.
    """
    partitions_past_first = set()
    for entry in peers:
        if entry.source not in partitions_past_first and entry.outputs:
            return entry
        if entry.copies:
            partitions_past_first.add(entry.source)
    return next((entry for entry in peers if entry.copies), peers[0])
