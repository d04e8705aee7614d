"""The broker's side of share groups (KIP-932): share partitions, their sessions and their stored state."""
