"""Collects the notes and warnings of a simulated test."""

import warnings

from fencepost import PartialPass


def warnings_of(test):
    with warnings.catch_warnings(record=True, action="always", category=PartialPass) as caught:
        test()
    return "\n".join(str(one.message) for one in caught if one.category is PartialPass)


def notes_of(error):
    return "\n".join(error.__notes__)
