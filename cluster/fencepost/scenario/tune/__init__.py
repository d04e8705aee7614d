"""`fencepost tune`: finds one configuration with which every variant of a scenario passes.

settings      a setting that the search may change, and a configuration of such settings
trials        one simulated run, reduced to its checks and to the settings that its accounts name
probing       looks up trials, requests those that are missing, and finds how far one setting can move
repair        finds a configuration with which a few cases pass
windows       chooses values inside their windows, and measures windows and conflicts
search        chooses the next runs from the trials so far, without simulating anything
candidates    the settings that are worth trying and safe to change
problem       a scenario's variants and candidates, and the rounds of runs
capacity      whether a check needs more instances
side_effects  the figures that a configuration made worse
result        the answer as data
running       a search on a pool of workers, with a time limit
text          the answer for a terminal and for a summary
"""
