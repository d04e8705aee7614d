"""Who went without service, for how long, and which events led there.

`tracker` follows a trace, and measures periods without service in `cluster`, `producers` and `consumers`. Conditions
read those. At the end of a run, `explanation` turns them into the `Outage` values of the result.
"""
