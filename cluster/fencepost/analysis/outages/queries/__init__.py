"""Turns what a tracker has recorded into the values of a result, and into answers to conditions."""
