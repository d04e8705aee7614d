"""Outputs of correct services, and of services that drop inputs but mention them, with the result that each must get.

The results are `pass`, `undecided` (exit code 3) and `fail`.
"""

import json

from tests.service.verdict.input_ids import COUNT, FIRST_ID

from fencepost.service.recording.records import ServiceRecord

IDS = list(range(FIRST_ID, FIRST_ID + COUNT))
DROPPED = IDS[2::10]
KEPT = [number for number in IDS if number not in DROPPED]
COPIES = "expect: {out: 1}\n"
DEAD_LETTERS = f"{COPIES}dead-letter: dead\n"


def output(value, key=None, topic="out", **headers):
    text = value if isinstance(value, str) else json.dumps(value)
    pairs = tuple((name, str(content).encode()) for name, content in headers.items())
    return ServiceRecord(key and str(key).encode(), text.encode(), pairs, topic)


def each_of(numbers, make):
    return [output(make(number)) for number in numbers]


def with_letters(make):
    return [*INVOICES, *(output(make(number), topic="dead") for number in DROPPED)]


def decision(n):
    return {"approved" if n % 3 else "rejected": n}


def skipped(n):
    return n - 1 if n - 1 in DROPPED else ""


INVOICES = each_of(KEPT, lambda n: {"order": n})
KEYED = [output({"order": n}, key=n) for n in KEPT]

CORRECT = {
    "copy": ("pass", each_of(IDS, lambda n: {"order": n})),
    "chain": ("pass", each_of(IDS, lambda n: {"previous": n - 1, "order": n})),
    "chain in text": ("pass", each_of(IDS, lambda n: f"invoice {n} follows {n - 1}")),
    "successor in text": ("pass", each_of(IDS, lambda n: f"invoice {n}" + f", next {n + 1}" * bool(n % 6))),
    "middle of a text": ("pass", each_of(IDS, lambda n: f"after {n - 1}: invoice {n} in batch {IDS[0]}")),
    "middle of XML": ("pass", each_of(IDS, lambda n: f"<p>o-{n - 1}</p><id>o-{n}</id><b>o-{IDS[0]}</b>")),
    "middle of a row": ("pass", each_of(IDS, lambda n: f"{n - 1},{n},{IDS[0]}")),
    "sliding list": ("pass", each_of(IDS, lambda n: {"order": n, "recent": [n - 2, n - 1, n]})),
    "batches of any size": ("pass", each_of(KEPT, lambda n: f"{n},{skipped(n)}".rstrip(","))),
    "batches in words": ("pass", each_of(IDS[::3], lambda n: f"{n} and {n + 1} and {n + 2}")),
    "two kinds with a key": ("pass", [output(decision(n), key=n) for n in IDS]),
    "two kinds in text": ("pass", each_of(IDS, lambda n: f"approved {n}" if n % 3 else f"no price for {n}")),
    "two kinds": ("undecided", each_of(IDS, decision)),
    "three kinds": ("undecided", each_of(IDS, lambda n: {"abc"[n % 3]: {"id": n}})),
    "two kinds in a chain": ("undecided", each_of(IDS, lambda n: {"previous": n - 1, **decision(n)})),
    "errors among outputs": ("undecided", [*INVOICES, *each_of(DROPPED, lambda n: {"error": f"no price for {n}"})]),
    "pairs": ("undecided", each_of(IDS[::2], lambda n: {"buy": n, "sell": n + 1})),
    "pairs in text": ("undecided", each_of(IDS[::2], lambda n: f"{n} trades with {n + 1}")),
    "deletes": ("undecided", [*KEYED, *(ServiceRecord(b"%d" % n, None, (), "out") for n in DROPPED)]),
    "dead letter with the last success": ("pass", with_letters(lambda n: {"last_ok": n - 1, "id": n})),
    "dead letter in text": ("pass", with_letters(lambda n: f"order {n} failed after {n - 1}")),
    "dead letter that ends in its ID": ("pass", with_letters(lambda n: f"after {n - 1}, order {n} failed")),
    "dead letter with its batch": ("pass", with_letters(lambda n: {"id": n, "batch": [n - 1, n, n + 1]})),
}

BROKEN = {
    "chain": ("fail", each_of(KEPT, lambda n: {"order": n, "previous": n - 1})),
    "field for the skipped": ("fail", each_of(KEPT, lambda n: {"order": n, "skipped": skipped(n)})),
    "last skipped": ("fail", each_of(KEPT, lambda n: {"order": n, "gap": n - (n - DROPPED[0]) % 10})),
    "middle of a text": ("fail", each_of(KEPT, lambda n: f"after {n - 1}: invoice {n} in batch {IDS[0]}")),
    "two kinds": ("fail", each_of(KEPT, decision)),
    "two kinds in a chain": ("fail", each_of(KEPT, lambda n: {"previous": n - 1, **decision(n)})),
    "pairs": ("fail", each_of(IDS[2::2], lambda n: {"buy": n, "sell": n + 1})),
    "notice for two": ("fail", [*INVOICES, *each_of(DROPPED, lambda n: {"warning": f"{n + 1} came after {n}"})]),
    "notice with its successor": ("undecided", [*INVOICES, *each_of(DROPPED, lambda n: {"gap": n, "next": n + 1})]),
    "notice after its successor": ("undecided", [*INVOICES, *each_of(DROPPED, lambda n: {"next": n + 1, "gap": n})]),
    "checkpoints": ("undecided", [*INVOICES, *each_of(IDS[2::5], lambda n: {"checkpoint": n})]),
    "list of the skipped": ("undecided", [*INVOICES, output({"skipped": DROPPED})]),
    "notice in text": (
        "undecided",
        [*each_of(KEPT, lambda n: f"invoice {n}"), *each_of(DROPPED, lambda n: f"{n + 1} came after {n}")],
    ),
    "text with the skipped": ("undecided", each_of(KEPT, lambda n: f"invoice {n} skipped {skipped(n)}")),
    "column for the skipped": ("undecided", each_of(KEPT, lambda n: f"{n},{skipped(n)}")),
    "complaint": ("undecided", with_letters(lambda n: {"order": n + 1, "previous": n})),
    "complaint in text": ("undecided", with_letters(lambda n: f"order {n + 1} follows a gap at {n}")),
    "second dead letter with a gap": (
        "undecided",
        [
            *each_of([n for n in KEPT if not skipped(n)], lambda n: {"order": n}),
            *(output(f"order {n + 1} failed{gap}", topic="dead") for n in DROPPED for gap in ("", f" after {n}")),
        ],
    ),
    "complaints among dead letters": (
        "undecided",
        with_letters(lambda n: f"order {n} failed" if n % 20 == 2 else f"order {n + 1} follows a gap at {n}"),
    ),
    "notice with only the ID": ("undecided", [*INVOICES, *each_of(DROPPED, lambda n: {"skipped": n})]),
    "every second is dropped": ("undecided", each_of(IDS[1::2], lambda n: {"order": n, "previous": n - 1})),
    "every second in text": ("undecided", each_of(IDS[1::2], lambda n: f"invoice {n} follows {n - 1}")),
}
