"""`faults=` of a simulated test: draws faults, fires them at the moments of the application, and shrinks a failure."""
