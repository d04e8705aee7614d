"""Why did an anomaly happen? The events that prove its cause, and the configuration that permits it."""
