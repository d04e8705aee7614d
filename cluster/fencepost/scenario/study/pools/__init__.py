"""The workers that simulate many runs at once: processes on this machine, or those of a Dask scheduler."""
