"""Share group membership and assignment (KIP-932). Other packages import `fencepost.server.groups`."""
