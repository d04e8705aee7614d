"""Every name in the table of client configs refers to something, because a misspelled one would have no effect."""

from fencepost.base.config.client_configs import ENTRIES, JAVA, NUMBERS, tagged
from fencepost.base.config.client_table import CLIENT_TIES
from fencepost.base.config.configs import DEFINITIONS
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.keys.librdkafka_configs import COUNTERPARTS, PROPERTIES
from fencepost.scenario.why.harm import DAMAGE
from fencepost.scenario.why.setting_table import CLIENT_KINDS


def values_of(tag):
    return {value for values in tagged(tag).values() for value in values}


def test_entries_have_only_the_documented_tags():
    assert {tag for entry in ENTRIES for tag in entry.tags} == {
        *("any-case", "aiokafka", "counterpart", "needs", "traced", "probed", "for", "if-named"),
        *("cures", "with", "slow", "timeout", "limits-retries"),
    }


def test_no_config_has_two_entries():
    assert len(JAVA) == sum(bool(entry.values) for entry in ENTRIES)
    assert len(PROPERTIES) == sum(len(entry.librdkafka.names) for entry in ENTRIES if entry.librdkafka)


def test_tags_and_ties_name_known_configs_clients_and_harms():
    tied = {name for tie in CLIENT_TIES for name in (tie.lesser, tie.greater, tie.plus) if name}
    assert tied | values_of("with") <= {*NUMBERS, *DEFINITIONS}
    assert set(COUNTERPARTS.values()) <= set(PROPERTIES)
    assert values_of("for") | {tie.clients for tie in CLIENT_TIES} == set(CLIENT_KINDS)
    assert values_of("cures") <= {*DAMAGE, "repeated"}
    assert values_of("needs") == {"group", "classic"}


def test_each_modeled_number_of_librdkafka_sets_a_field_of_the_model():
    numbers = [own for own in PROPERTIES.values() if own.support == "modeled" and own.bounds]
    assert {own.names[0] for own in numbers if not own.fields} == {"compression.level"}  # each codec has a field
    for field in (field.replace(".", "_") for own in numbers for field in own.fields):
        assert hasattr(ProducerConfig, field) or hasattr(ConsumerConfig, field), field
