"""Finds where a follower's log diverges from the leader's (KIP-101, KIP-279, KIP-595).

An epoch has only one leader, so two logs that have the same epoch at the same offset are identical up to that offset.
Each fetch carries the epoch of the follower's last record. If that epoch ends earlier in the leader's log, or is
missing from it, the leader responds with the diverging epoch instead of records. The follower truncates
(`server/rules.py`) and fetches again.

    offset           0  1  2  3
    leader epochs    0  0  1  1
    follower epochs  0  0  0  2

Here the follower fetches with (offset 4, epoch 2) and gets (epoch 1, end offset 4). It has no epoch 1, so it truncates
to the end of its epoch 0, offset 3. It fetches with (offset 3, epoch 0), gets (epoch 0, end offset 2), and truncates to
offset 2. The logs now match.
"""

from __future__ import annotations

from fencepost.server.storage import EpochEndOffset


def is_diverging(fetch_offset: int, last_fetched_epoch: int, leader_end: EpochEndOffset) -> bool:
    """Whether the log of a follower at `fetch_offset` and `last_fetched_epoch` diverges from the leader's.

    `leader_end` is the leader's largest epoch not above `last_fetched_epoch`, with its end offset.
    """
    return leader_end.epoch < last_fetched_epoch or leader_end.end_offset < fetch_offset
