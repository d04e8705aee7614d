"""Selects fault schedules by name."""


def only(name):
    return {"faults": [{"schedule": name}], "seeds": 1}
