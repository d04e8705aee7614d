"""The web UI: its server, and in `frontend/` its browser side, which HTML reports also embed."""
