"""Plays the schedules of `fencepost test` in a simulated test, one for each seed.

    application   what a run has shown of the application so far
    selection     which schedules can run, and which seed plays each
    seed_schedule starts and ends the schedule of one run
    binding       replaces the placeholders of a step
    steps         classifies the steps, which the scenario planner has parsed
    playback      performs the steps, and sends the input that each one needs
    coverage      reports what was played, and what was not

There is no baseline run, because a test's fixtures may keep state. Each seed chooses when the application first works.
"""
