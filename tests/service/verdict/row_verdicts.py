"""Settings for a service that writes rows, and the verdict of its result in one word."""

ROWS = "results: [rows]\nexpect: {results: 1}\n"


def verdict(result):
    return "undecided" if result.status == "inconclusive" or result.possible_failure else result.status
