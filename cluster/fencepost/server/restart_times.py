"""The names of the configs that make a broker's restart take time."""

STARTUP_TIME = "fencepost.startup.time.ms"
LOADING_TIME = "fencepost.loading.time.ms"
RECOVERY_RATE = "fencepost.recovery.bytes.per.second"
HANDOFF_TIME = "fencepost.handoff.time.ms"
SHUTDOWN_TIME = "fencepost.shutdown.time.ms"
