"""What all requests have in common: ordering, timeouts, quotas and error responses."""
