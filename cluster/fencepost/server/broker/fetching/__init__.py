"""The state behind consumers' Fetch requests: sessions, and the choice of a replica."""
