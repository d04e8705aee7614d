"""Trace analysis. Each package answers one question, and imports only the packages above it in this list.

    cluster      What state is the cluster in?
    logs         What did brokers store?
    clients      Who sent and received what?
    outcomes     What became of each record?
    outages      Who waited?
    moments      What changed, and when?
    causes       Why did an anomaly happen?
    invariants   Does a guarantee hold?
    account      Why did it take that long?
    views        What does the web UI draw?
    sequence     Which messages were sent?
    report       What is printed?

None of them imports the server. They are slow to import, so commands that analyze no trace use only the modules beside
them.
"""
