"""The search of a range, such as `1s..60s`, for the values at which every check holds."""
