"""Waits, outages, latencies and counts, as the manual defines them, from the rows of `--records` alone.

This file imports nothing from Fencepost. A wait is a pair of times in seconds, and so is a window.
"""

from itertools import pairwise
from math import ceil, inf

WHOLE_RUN = (-inf, inf)


def counts(rows):
    return {
        "sent": len(rows),
        "acked": sum(row["send"] == "acknowledged" for row in rows),
        "failed": sum(row["send"] == "failed" for row in rows),
        "unknown": sum(row["send"] == "unknown" for row in rows),
        "lost": sum(
            row["send"] == "acknowledged" and row["copies"] == 0 and row["outcome"] != "removed" for row in rows
        ),
        "duplicates": sum(max(0, row["copies"] - 1) for row in rows),
    }


def waits(rows, end, exit_s):
    """`end` is the column `ended_s` for the producer, and `read_s` for its reader, which exits at `exit_s`."""
    return [
        (row["sent_s"], row[end] or exit_s) for row in rows if row[end] or (row["copies"] and row["sent_s"] < exit_s)
    ]


def longest_wait_for_success(rows, exit_s):
    """Return the longest time from the call of a send that was not acknowledged until the next acknowledgement."""
    successes = [row["ended_s"] for row in rows if row["send"] == "acknowledged"]
    failures = [row for row in rows if row["send"] != "acknowledged"]
    waits_s = (min((s for s in successes if s > row["ended_s"]), default=exit_s) - row["sent_s"] for row in failures)
    return max(waits_s, default=0)


def longest_read_wait(rows, exit_s):
    """Return the least and the greatest value of a reader's longest wait, if the log may have lost records."""
    read = [row for row in rows if row["read_s"] and row["copies"]]
    low = high = max((row["read_s"] - row["sent_s"] for row in read), default=0)
    for row in rows:
        if row["copies"] != 1 or not row["read_s"]:
            later = (one for one in read if one["partition"] == row["partition"] and one["sent_s"] > row["ended_s"])
            high = max(high, min((one["read_s"] for one in later), default=exit_s) - row["sent_s"])
    return low, high


def records_for_reader(rows):
    """Return the least and the greatest number of records that a reader finished or still waits for."""
    read = sum(bool(row["read_s"]) for row in rows)
    return read, sum(max(row["copies"], row["outcome"] != "aborted" and row["send"] != "failed") for row in rows)


def unsent(rows, rate, duration_s):
    """Return when each record was due that no call sent, and the earliest and latest end of its wait.

    It waits until the next call returns, which the table does not show, or after a failure until the next success.
    """
    calls = [row["sent_s"] for row in rows if row["sent_s"] < duration_s]
    outcomes = sorted((row["ended_s"], row["send"] == "acknowledged") for row in rows)
    found, due = [], calls[0]
    for call, next_call in pairwise([*calls, duration_s, duration_s]):
        has_failed = [is_acked for ended, is_acked in outcomes if ended <= call][-1:] == [False]
        success = min([duration_s, *(ended for ended, is_acked in outcomes if is_acked and ended > call)])
        while due + 1.001 / rate < call:
            found.append((due, success, success) if has_failed else (due, call, next_call))
            due += 1 / rate
        due += 1 / rate
    return found


def outages(rows, end, exit_s):
    """Between two successes in a partition, an outage begins with the oldest record that is still to be served."""
    found = []
    for partition in dict.fromkeys(row["partition"] for row in rows):
        own = [row for row in rows if row["partition"] == partition]
        successes = {row[end] for row in own if row[end] and (end == "read_s" or row["send"] == "acknowledged")}
        spans = [(row["sent_s"], row[end] or (exit_s if row["copies"] else row["ended_s"])) for row in own]
        last = min(exit_s, max(ended for _, ended in spans))
        for previous, success in pairwise([-inf, *sorted(successes), last]):
            oldest = min((sent for sent, ended in spans if ended > previous), default=inf)
            began = max(previous, oldest)
            for failed, resumed in pauses_after_failures(own):
                is_still_waiting = any(sent < failed and ended > resumed for sent, ended in spans)
                if began < failed < success and not is_still_waiting:
                    found.append((began, failed))
                    began = resumed
            found.append((began, success))
    return [(began, ended) for began, ended in found if ended - began >= 1]


def idle_owners(rows, reads, long_job):
    """Yield the parts of a group's outages in which no owner of the partition was working on any record.

    `reads` has the times and members by value. `long_job` is a member, and the start and length of a job that it may
    have taken within a second. The waits that overlap that job are left out for that member.
    """
    slow, job_s, length_s = long_job
    for partition in sorted({row["partition"] for row in rows}):
        own = [row for row in rows if row["partition"] == partition]
        first_reads = sorted(reads[row["value"]][0] for row in own)
        for began, ended in outages(own, "read_s", inf):
            before = [member for read_s, member in first_reads if read_s <= began][-1:]
            owners = {*before, *(member for read_s, member in first_reads if read_s == ended)}
            work_s = sorted(at for each in reads.values() for at, member in each if member in owners)
            for since, until in pairwise([began, *(at for at in work_s if began < at < ended), ended]):
                if slow not in owners or not length_s or since > job_s + length_s or until < job_s:
                    yield since, until


def peak_unread(rows, since_s):
    """Return the most acknowledged records that a reader had yet to finish at any time from `since_s` on."""
    spans = [(row["ended_s"], row["read_s"]) for row in rows if row["send"] == "acknowledged"]
    return max((sum(acked <= at < read for acked, read in spans) for at, _ in spans if at >= since_s), default=0)


def pauses_after_failures(rows):
    """Yield when a partition got no send for a second, between a failure and a prompt success."""
    for row, later in pairwise(rows):
        is_prompt = later["send"] == "acknowledged" and later["ended_s"] - later["sent_s"] < 1
        if row["send"] != "acknowledged" and not row["copies"] and later["sent_s"] - row["ended_s"] >= 1 and is_prompt:
            yield row["ended_s"], later["sent_s"]


def lengths(periods, window=WHOLE_RUN, late_s=1):
    """A wait counts in full if it ends in the window, or is late at the window's end."""
    since, until = window
    return [ended - began for began, ended in periods if since < ended <= until or began + late_s <= until < ended]


def percentile(values, share):
    return sorted(values)[ceil(round(share * len(values), 6)) - 1]


def records_per_second(rows, window):
    since, until = window
    return sum(row["send"] == "acknowledged" and since <= row["ended_s"] < until for row in rows) / (until - since)
