"""Consumers (Java: `KafkaConsumer` and `KafkaShareConsumer`). Applications start at `consumer` and `share_consumer`.

State machine, without I/O    What it decides                            Driven by
positions                     Where each partition is read               consumer
fetcher, fetch_session        What to fetch, and what `poll` returns     consumer
classic_member, assignors     JoinGroup, SyncGroup and Heartbeat         classic_group
epoch_member                  Heartbeats of KIP-848 and share groups     epoch_group
share_session                 ShareFetch and ShareAcknowledge            share_consumer
"""
