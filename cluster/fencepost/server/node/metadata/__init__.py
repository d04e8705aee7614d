"""A broker's side of the control plane: registration, heartbeats and following the metadata log."""
