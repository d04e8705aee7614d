"""The broker's side of idempotent and transactional producers: producer IDs, verification and markers."""
