"""Saves a run's files, and reads them back."""
