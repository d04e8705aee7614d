"""The editor offers each client's library, and then that library's configs."""

from fencepost.ui.experiment.draft import open_draft
from fencepost.ui.experiment.edits import edited
from fencepost.ui.experiment.form import setting_groups
from fencepost.ui.runs.sources import Source

TEXT = """
lab: v2
name: mine
cluster: {topics: {orders: {}}}
clients: {shop: {produce: orders}}
"""


def rows_of(draft):
    (group,) = (group for group in setting_groups(draft) if group.path == "clients/shop")
    return {row.label: row for row in group.settings}


def test_choosing_librdkafka_offers_its_configs_with_their_defaults():
    draft = open_draft(Source(text=TEXT))
    library = rows_of(draft)["library"]
    assert library.is_shown and library.default == "java" and "librdkafka" in library.help
    assert "socket.timeout.ms" not in rows_of(draft)
    rows = rows_of(edited(draft, {"path": library.path, "index": 0, "typed": "librdkafka"}))
    assert (rows["socket.timeout.ms"].default, rows["enable.idempotence"].default) == ("60000", "false")
    assert rows.keys().isdisjoint({"max.block.ms", "queue.buffering.max.ms", "debug", "socket.keepalive.enable"})


def test_help_of_a_librdkafka_config_has_its_own_values_and_the_names_that_a_user_may_search_for():
    text = TEXT.replace("{produce: orders}", "{consume: orders, group: billing, library: LIBRARY}")
    java, librdkafka = (
        rows_of(open_draft(Source(text=text.replace("LIBRARY", name)))) for name in ("java", "librdkafka")
    )
    assert "none" in java["auto.offset.reset"].help and "error" not in java["auto.offset.reset"].help
    assert "error" in librdkafka["auto.offset.reset"].help and "none" not in librdkafka["auto.offset.reset"].help
    assert "Replaces Java's fetch.max.wait.ms." in librdkafka["fetch.wait.max.ms"].help
    assert "Also named fetch.message.max.bytes." in librdkafka["max.partition.fetch.bytes"].help
