"""Online migration of groups between the classic and consumer (KIP-848) protocols."""
