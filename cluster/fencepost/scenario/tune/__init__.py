"""`fencepost tune`: finds one configuration with which every variant of a scenario passes.

settings      a setting that the search may change, and a configuration of such settings
trials        one simulated run, reduced to its checks and to the settings that its accounts name
probing       looks up trials, requests those that are missing, and finds how far one setting can move
cases         chooses the few cases on which the search works
repair        finds a configuration with which those cases pass
placement     drops needless changes, and chooses values inside their windows
confirmation  tries a candidate in every variant, on many seeds
windows       measures the window of each setting of an answer
diagnosis     measures a conflict, and what else explains a search without an answer
finding       what a search has found so far
search        the stages of the search, which choose the next runs from the trials so far. Start reading here
candidates    the settings that are worth trying and safe to change
problem       a scenario's variants and candidates, and the rounds of runs
capacity      whether a check needs more instances
side_effects  the figures that a configuration made worse
result        the answer as data
running       a search on a pool of workers, with a time limit
text          the answer for a terminal and for a summary
"""
