"""The keys for external programs and their contracts, which `fencepost test` shares."""
