"""What does the web UI draw? Frames: the changes that each trace event makes to one flat state."""
