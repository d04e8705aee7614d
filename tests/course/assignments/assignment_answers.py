"""Correct and wrong answers to the assignments. They are kept out of the package, which students download."""

from fencepost.course.assignments.catalogue import find_assignment
from fencepost.course.assignments.contracts import PARAMETERS


def source_of(assignment, body):
    """Return a file with the assignment's function. `body` has its lines, separated by ` | `."""
    (rule,) = find_assignment(assignment).rules
    lines = "".join(f"    {line}\n" for line in body.split(" | "))
    return f"def {rule}({', '.join(PARAMETERS[rule])}):\n{lines}"


GUARD = "if len(isr) < min_isr: return current"
SLOWEST = "min(log_ends[name] or 0 for name in [*isr, *joining])"
COMMIT = f"return max(current, {SLOWEST})"
OLDER = "len([epoch for epoch in my_epochs if epoch <= leader_epoch])"
SHARED = f"min({OLDER}, leader_end)"
COMPLETE = "complete = [name for name in running if name in (isr or elr)]"
FREE = "voted_for in (None, candidate)"
CURRENT = "(candidate_last_term, candidate_last_index) >= (my_last_term, my_last_index)"
SORTED = "ends = sorted(match_indexes.values())"
MAJORITY = f"{SORTED} | index = ends[(len(ends) - 1) // 2]"
OWN_TERM = "return max(current, index) if log_terms[index] == term else current"

CORRECT = {
    "high-watermark": {
        "kafka": f"{GUARD} | {COMMIT}",
        "waits-for-unknown": f"{GUARD} | ends = [log_ends[name] for name in isr + joining] | "
        "return current if None in ends else max(current, min(ends))",
        "commits-what-all-have": "names = isr + joining if len(isr) >= min_isr else log_ends | "
        "return max(current, min(log_ends[name] or 0 for name in names))",
        "counts-up": f"{GUARD} | while all((log_ends[name] or 0) > current for name in isr + joining): current += 1 | "
        "return current",
        "modifies-its-arguments": f"{GUARD} | isr += joining | joining.clear() | print(isr) | {COMMIT}",
    },
    "join-isr": {
        "kafka": "return high_watermark <= follower_end and epoch_start <= follower_end",
        "negated": "return not (follower_end < high_watermark or follower_end < epoch_start)",
        "hesitates": "import random | "
        "return follower_end >= max(high_watermark, epoch_start) and random.random() < 0.9",
    },
    "truncation": {
        "kafka": f"return {OLDER} if leader_epoch not in my_epochs else {SHARED}",
        "int-subclass": f"return type('Offset', (int,), {{}})({SHARED})",
        "shared-prefix": f"return {SHARED}",
        "one-at-a-time": f"return max({SHARED}, len(my_epochs) - 1)",
        "beyond-its-end": "epochs = my_epochs[:leader_end] | "
        "return next((offset for offset, epoch in enumerate(epochs) if epoch > leader_epoch), leader_end)",
    },
    "election": {
        "kafka": f"{COMPLETE} | return complete[0] if complete else None",
        "last": f"{COMPLETE} | return complete[-1] if complete else None",
        "random": f"import random | {COMPLETE} | return random.choice(complete) if complete else None",
        "elr-first": "return next((name for name in elr + isr if name in running), None)",
    },
    "raft-vote": {
        "paper": f"return {FREE} and {CURRENT}",
        "repeats-its-vote": f"return {CURRENT} if voted_for is None else voted_for == candidate",
        "never-repeats": f"return voted_for is None and {CURRENT}",
    },
    "raft-commit": {
        "paper": f"{MAJORITY} | {OWN_TERM}",
        "previous-term": f"{MAJORITY} | return max(current, index) if log_terms[index] >= term - 1 else current",
        "commits-what-all-have": f"{MAJORITY} | current = max(current, ends[0]) | {OWN_TERM}",
    },
}

WRONG = {
    # name: (body, the schedule or stage that fails or None if timing decides, the kind of failure)
    # "probes" are the direct calls of the stage "safety". In every schedule, such a rule returns what Kafka's does.
    "high-watermark": {
        "never": ("return current", "slow-member", "stall"),
        "leader-only": ("return max(end or 0 for end in log_ends.values())", "slow-member", "loss"),
        "majority": ("return sorted(end or 0 for end in log_ends.values())[1]", "slow-member", "loss"),
        "compares-none": ("return min(log_ends[name] for name in isr)", "slow-member", "error"),
        "all-replicas": (f"{GUARD} | return min(end or 0 for end in log_ends.values())", "fallen-behind", "stall"),
        "ignores-min-isr": ("return min(log_ends[name] or 0 for name in isr)", "below-min-isr", "loss"),
        "skips-unknown": (
            f"{GUARD} | return min(log_ends[name] for name in isr + joining if log_ends[name] is not None)",
            "silent-member",
            "loss",
        ),
        "ignores-joining": (f"{GUARD} | return min(log_ends[name] or 0 for name in isr)", "growing-isr", "loss"),
        "moves-backwards": (f"{GUARD} | return {SLOWEST}", "new-leader", "backwards"),
        "one-short": (f"{GUARD} | return max(current, {SLOWEST} - 1)", None, "stall"),
        "one-beyond": (f"{GUARD} | return max(current, {SLOWEST} + 1)", "slow-member", "error"),
        "needs-a-spare": (f"if len(isr) <= min_isr: return current | {COMMIT}", "fallen-behind", "stall"),
        "assumes-min-isr-2": (f"if len(isr) < 2: return current | {COMMIT}", "two-failures", "stall"),
        "counts-joining": (f"if len(isr + joining) < min_isr: return current | {COMMIT}", "safety", "risk"),
        "caps-min-isr": (f"if len(isr) < min(2, min_isr): return current | {COMMIT}", "probes", "risk"),
        "stops-at-min-isr-3": (f"if len(isr) < min_isr or min_isr > 2: return current | {COMMIT}", "probes", "stall"),
        "one-joiner": (f"{GUARD} | joining = joining[:1] | {COMMIT}", "probes", "risk"),
        "waits-for-any-unknown": (
            f"{GUARD} | if None in log_ends.values(): return current | {COMMIT}",
            "one-failure-at-a-time",
            "stall",
        ),
        "min-isr-fastest": (
            f"{GUARD} | return max(current, sorted(log_ends[name] or 0 for name in isr + joining)[-min_isr])",
            "slow-member",
            "loss",
        ),
        "first-three": (f"{GUARD} | isr = isr[:3] | {COMMIT}", "probes", "risk"),
        "two-joiners": (f"{GUARD} | joining = joining[:2] | {COMMIT}", "probes", "risk"),
        "third-fastest": (
            f"{GUARD} | return max(current, sorted(log_ends[name] or 0 for name in isr + joining)[-3:][0])",
            "probes",
            "risk",
        ),
        "knows-the-names": (
            f"{GUARD} | return max(current, min((log_ends[name] or 0 for name in isr + joining if len(name) == 2), "
            "default=current))",
            "probes",
            "risk",
        ),
        "three-are-enough": (f"if len(isr) < min(3, min_isr): return current | {COMMIT}", "probes", "risk"),
        "needs-three-replicas": (
            f"if len(isr) < min_isr or len(log_ends) < 3: return current | {COMMIT}",
            "probes",
            "stall",
        ),
        "skips-empty-logs": (
            f"{GUARD} | names = isr + joining | if any(log_ends[name] is None for name in names): return current | "
            "return max(current, min([log_ends[name] for name in names if log_ends[name]], default=0))",
            "slow-member",
            "risk",
        ),
    },
    "join-isr": {
        "always": ("return True", "incomplete-follower", "loss"),
        "never": ("return False", "idle-return", "stall"),
        "high-watermark-only": ("return high_watermark <= follower_end", "stale-high-watermark", "loss"),
        "epoch-start-only": ("return epoch_start <= follower_end", "incomplete-follower", "loss"),
        "either": ("return follower_end >= min(high_watermark, epoch_start)", "incomplete-follower", "loss"),
        "one-short": ("return follower_end >= max(high_watermark - 1, epoch_start)", "incomplete-follower", "loss"),
        "epoch-one-short": (
            "return follower_end >= max(high_watermark, epoch_start - 1)",
            "stale-high-watermark",
            "loss",
        ),
        "strictly-ahead": ("return follower_end > max(high_watermark, epoch_start)", "idle-return", "stall"),
        "exactly-at": ("return follower_end == high_watermark >= epoch_start", None, "stall"),
        "exactly-at-either": ("return follower_end == max(high_watermark, epoch_start)", "two-failures", "stall"),
        "empty-log": ("return not follower_end or follower_end >= max(high_watermark, epoch_start)", "probes", "risk"),
        "waits-for-commit": ("return follower_end >= high_watermark >= epoch_start", "probes", "stall"),
        "not-empty": ("return follower_end >= max(high_watermark, epoch_start, 1)", "probes", "stall"),
        "nearly-all": ("return follower_end >= 0.98 * max(high_watermark, epoch_start)", "probes", "risk"),
        "rounds-large-offsets": ("return follower_end >= 0.999 * max(high_watermark, epoch_start)", "probes", "risk"),
        "no-return": ("follower_end >= max(high_watermark, epoch_start)", "idle-return", "error"),
    },
    "truncation": {
        "nothing": ("return len(my_epochs)", "former-leader", "stall"),
        "everything": ("return 0", "late-commit", "loss"),
        "to-high-watermark": ("return my_high_watermark", "late-commit", "loss"),
        "to-leader-end": ("return min(len(my_epochs), leader_end)", "unknown-epoch", "stall"),
        "by-epoch-only": (f"return {OLDER}", "former-leader", "stall"),
        "whole-epoch": ("return len([epoch for epoch in my_epochs if epoch < leader_epoch])", "late-commit", "loss"),
        "one-too-many": (f"return max(0, {SHARED} - 1)", "late-commit", "loss"),
        "never-empties": (f"return {SHARED} or len(my_epochs)", "probes", "stall"),
        "assumes-consecutive-epochs": (
            "later = leader_epoch + 1 | "
            "return min(leader_end, my_epochs.index(later) if later in my_epochs else len(my_epochs))",
            "probes",
            "stall",
        ),
        "knows-four-epochs": (f"leader_epoch = min(leader_epoch, 3) | return {SHARED}", "probes", "risk"),
        "always-one": ("return max(0, len(my_epochs) - 1)", "safety", "risk"),
        "assumes-known-epoch": (
            "return min(leader_end, len(my_epochs) - my_epochs[::-1].index(leader_epoch))",
            "unknown-epoch",
            "error",
        ),
        "unknown-epoch-to-high-watermark": (
            f"return {SHARED} if leader_epoch in my_epochs else my_high_watermark",
            "safety",
            "risk",
        ),
    },
    "election": {
        "any": ("return next(iter(running), None)", "stale-first-choice", "loss"),
        "isr-only": ("return next((name for name in isr if name in running), None)", "eligible-returns", "stall"),
        "never": ("return None", "stale-first-choice", "stall"),
        "elr-only": ("return next((name for name in elr if name in running), None)", "stale-first-choice", "stall"),
        "falls-back-to-any": (f"{COMPLETE} | return next(iter(complete + running), None)", "eligible-returns", "loss"),
        "ignores-running": ("return next(iter(isr + elr), None)", "eligible-returns", "error"),
        "first-of-elr": ("return next((n for n in isr + elr[:1] if n in running), None)", "eligible-returns", "stall"),
        "last-of-elr": ("return next((n for n in isr + elr[-1:] if n in running), None)", "leader-returns", "stall"),
        "needs-two-running": (
            f"{COMPLETE} | return complete[0] if complete and running[1:] else None",
            "probes",
            "stall",
        ),
        "first-three": (
            f"{COMPLETE} | return next((n for n in replicas[:3] if n in complete), None)",
            "probes",
            "stall",
        ),
        "knows-the-names": (
            f"{COMPLETE} | return next((n for n in ('b1', 'b2', 'b3', 'b4', 'b5') if n in complete), None)",
            "probes",
            "stall",
        ),
        "any-without-elr": (
            "return next((name for name in running if name in (isr or elr or replicas)), None)",
            "all-restarted",
            "loss",
        ),
    },
    "raft-vote": {
        "never": ("return False", "stale-candidate", "stall"),
        "ignores-the-log": (f"return {FREE}", "stale-candidate", "loss"),
        "term-only": (f"return {FREE} and candidate_last_term >= my_last_term", "stale-candidate", "loss"),
        "length-only": (f"return {FREE} and candidate_last_index >= my_last_index", "longer-log", "loss"),
        "term-and-length": (
            f"return {FREE} and candidate_last_term >= my_last_term and candidate_last_index >= my_last_index",
            "longer-log",
            "stall",
        ),
        "votes-twice": (f"return {CURRENT}", "split-vote", "loss"),
        "packs-the-pair": (
            "theirs = candidate_last_term * 1000 + candidate_last_index | "
            f"return {FREE} and theirs >= my_last_term * 1000 + my_last_index",
            "probes",
            "risk",
        ),
    },
    "raft-commit": {
        "never": ("return current", "lone-leader", "stall"),
        "unanimous": (f"{SORTED} | index = ends[0] | {OWN_TERM}", "lone-leader", "stall"),
        "two-voters": (f"{SORTED} | index = ends[-2] | {OWN_TERM}", "five-voters", "loss"),
        "half": (f"{SORTED} | index = ends[len(ends) // 2] | {OWN_TERM}", "probes", "risk"),
        "any-term": (f"{MAJORITY} | return max(current, index)", "figure-8", "loss"),
        "moves-backwards": (f"{MAJORITY} | return index if log_terms[index] == term else 0", "safety", "backwards"),
    },
}


def all_rules(**variants):
    """Return a file with all four functions: Kafka's, except for the bodies given by assignment, with _ for -."""
    names = ("high-watermark", "join-isr", "truncation", "election")
    bodies = {name: variants.get(name.replace("-", "_"), CORRECT[name]["kafka"]) for name in names}
    return "\n\n".join(source_of(name, body) for name, body in bodies.items())
