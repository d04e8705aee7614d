"""A broker's authorizer: the ACLs from the metadata, and the super users from its configs."""

from __future__ import annotations

from fencepost.base.config.configs import Configs
from fencepost.base.security.acls import PROTECTS_CLUSTER, Acl, Authorizer
from fencepost.server.metadata import MetadataImage


class AccessControl:
    """Holds the authorizer, and rebuilds it when the ACLs change."""

    def __init__(self, configs: Configs) -> None:
        self._super_users = [name.strip() for name in configs.text("super.users").split(";")]
        self._allows_by_default = configs.flag("allow.everyone.if.no.acl.found")
        self._protects_cluster = configs.flag(PROTECTS_CLUSTER)
        self._acls: tuple[Acl, ...] = ()
        self.authorizer = self._build()

    def image_changed(self, image: MetadataImage) -> None:
        if image.acls is not self._acls:
            self._acls = image.acls
            self.authorizer = self._build()

    def _build(self) -> Authorizer:
        return Authorizer(self._acls, self._super_users, self._allows_by_default, self._protects_cluster)
