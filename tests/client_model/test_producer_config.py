"""The producer rejects the configs that Java's `ProducerConfig` rejects."""

import pytest

from fencepost.client.producer.config import ProducerConfig

IN_FLIGHT = "max.in.flight.requests.per.connection"


@pytest.mark.parametrize(
    ("name", "value", "others"),
    [
        (IN_FLIGHT, "6", {}),
        (IN_FLIGHT, "6", {"acks": "1"}),
        (IN_FLIGHT, "6", {"retries": "0"}),
        ("compression.gzip.level", "0", {}),
        ("transactional.id", "", {}),
    ],
)
def test_invalid_config_is_rejected(name, value, others):
    with pytest.raises(ValueError, match=name):
        ProducerConfig.from_properties({name: value, **others})


def test_more_requests_in_flight_need_idempotence_turned_off_explicitly():
    config = ProducerConfig.from_properties({IN_FLIGHT: "6", "enable.idempotence": "false"})
    assert config.max_in_flight_requests_per_connection == 6
