"""The cluster state that is derived from a trace, and the frames that describe its changes."""

from fencepost.analysis.model.cluster import ClusterState
from fencepost.analysis.model.frames import Frame, Frames, Mark, merged, model_for_frames, read_trace
from fencepost.analysis.model.trace_model import TraceModel

__all__ = ["ClusterState", "Frame", "Frames", "Mark", "TraceModel", "merged", "model_for_frames", "read_trace"]
