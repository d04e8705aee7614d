"""What happens to each key of a Compose service. docs/reference/compose.md lists the changes, whose reasons are:

- The verdict must be about the current code, and a registry may have old code. The user's own tags must not change.
- A container's name or port may be in use, and runs must neither change the user's files nor affect each other.
- The brokers are on the test's network, and faults must affect the connections to them and to dependencies. The test
  connects to no container outside its project.
- Supporting services start first. Fencepost restarts a tested service itself, so that it can record the exit.
- The test names its services, its schedules decide how many instances run, and it watches no files.
- The result needs the containers' output, and a log server must not get it.
"""

ENGINE_KEYS = frozenset(
    """
    annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command cpu_count cpu_percent cpu_period
    cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset credential_spec depends_on deploy device_cgroup_rules
    devices dns dns_opt dns_search domainname entrypoint env_file environment expose extra_hosts gpus group_add
    healthcheck hostname image init ipc isolation label_file labels links mac_address mem_limit mem_reservation
    mem_swappiness memswap_limit network_mode networks oom_kill_disable oom_score_adj pid pids_limit platform ports
    privileged pull_policy pull_refresh_after read_only restart runtime security_opt shm_size stdin_open
    stop_grace_period stop_signal storage_opt sysctls tmpfs tty ulimits user userns_mode uts volumes volumes_from
    working_dir
    """.split()  # noqa: SIM905 - one line for each key would be harder to read
)
"""Keys that Compose has fully applied once it has created a container.

With only these, starting a container is one request to the engine, which keeps restarts quick. Compose starts and stops
a container with any other key, such as `configs`, `post_start` or one that a later version adds.
"""

REMOVED_KEYS = frozenset({"container_name", "develop", "external_links", "logging", "ports", "profiles", "scale"})

NAMESPACE_KEYS = ("network_mode", "ipc", "pid")
"""Keys whose value may be `service:NAME` or `container:NAME`."""
