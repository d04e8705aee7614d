"""Make sure that every container runs a new build, and that the user's own image names keep their images.

A reference to a built image's usual name, or to one of its `tags`, gets the new build, even if the service that builds
it does not run. These are references:

- `image` of a service or of a `pre_start` hook, and the source of a volume of type `image`.
- `service:` and `docker-image://` in `additional_contexts`.
- `FROM`, `COPY --from` and `RUN --mount` in a Dockerfile, also through an `ARG`. The build uses a changed copy.
"""

from __future__ import annotations

import copy
import hashlib
import re
import shutil
from collections.abc import Collection
from functools import partial
from pathlib import Path

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.document import Document
from fencepost.service.compose.dockerfile import rename_images

_SERVICE = "service:"
_IMAGE = "docker-image://"


class Builds:
    """Gives each image that the `original` project builds a name for tests, and makes `services` use those names.

    A service that does not run is added with no containers if its image is needed. `active` are the services whose
    profiles are enabled. `directory` gets the Dockerfiles that had to be rewritten.
    """

    def __init__(self, services: Document, original: Document, active: Collection[str], directory: Path) -> None:
        self._services = services
        self._original = original
        self._running = list(services)
        self._active = active
        self._directory = directory
        self._images: dict[str, str] = {}
        self._bases: list[str] = []

    def apply(self) -> list[str]:
        """Return the services to build first, in order, because Compose does not know that others need their images.

        Raises LabError (usage) if it is unclear which service builds an image.
        """
        for name in self._running:
            service = self._services[name]
            if "build" in service:
                self._add_build(name)
            elif builder := self._builder_of(service.get("image", "")):
                service |= {"image": self._add_build(builder), "pull_policy": "never"}
            for hook in service.get("pre_start", ()):
                if "image" in hook:
                    hook["image"] = self._new_name(hook["image"])
            for mount in service.get("volumes", ()):
                if mount["type"] == "image":
                    is_service = "build" in self._original["services"].get(mount["source"], ())
                    mount["source"] = (self._add_base if is_service else self._new_name)(mount["source"])
        return self._bases

    def _add_build(self, name: str) -> str:
        """Make the project build a service's image, and return its name for tests."""
        if name in self._images:
            return self._images[name]
        source = self._original["services"][name]
        stub = {key: copy.deepcopy(source[key]) for key in ("build", "platform") if key in source} | {"scale": 0}
        service = self._services.setdefault(name, stub)
        build = service["build"]
        build.pop("tags", None)
        # Two checkouts of a project have the same name, and must not replace each other's images.
        checkout = hashlib.sha256(repr((name, build.get("context"))).encode()).hexdigest()[:12]
        words = re.findall("[a-z0-9]+", f"fencepost {self._original['name']} {name}".lower())
        service["image"] = self._images[name] = f"{'-'.join(words)}:{checkout}"
        service["pull_policy"] = "build"
        contexts = build.get("additional_contexts", {})
        for key, context in contexts.items():
            if context.startswith(_SERVICE):
                self._add_build(context.removeprefix(_SERVICE))
            elif context.startswith(_IMAGE):
                contexts[key] = _IMAGE + self._new_base(name, context.removeprefix(_IMAGE))
        self._rewrite_dockerfile(name, build)
        return self._images[name]

    def _add_base(self, name: str) -> str:
        image = self._add_build(name)
        if name not in self._bases:
            self._bases.append(name)
        return image

    def _new_name(self, image: str) -> str:
        builder = self._builder_of(image)
        return self._add_base(builder) if builder else image

    def _new_base(self, name: str, image: str) -> str:
        """Return the name of an image that a service's build starts from or copies from."""
        if _full_name(image) in self._names_of(name):  # it extends a registry's image, and keeps the name
            return image
        renamed = self._new_name(image)
        if renamed != image:
            self._services[name]["build"].pop("pull", None)  # no registry has the new name
        return renamed

    def _rewrite_dockerfile(self, name: str, build: Document) -> None:
        rename = partial(
            rename_images,
            arguments=build.get("args", {}),
            contexts=build.get("additional_contexts", ()),
            rename=partial(self._new_base, name),
        )
        if "dockerfile_inline" in build:
            build["dockerfile_inline"] = rename(build["dockerfile_inline"].replace("$$", "$")).replace("$", "$$")
            return
        parts = build.get("context", "."), build.get("dockerfile", "Dockerfile")
        path = Path(*(part.replace("$$", "$") for part in parts))
        try:
            text = path.read_text("utf-8-sig", "surrogateescape")
        except OSError:  # it is in a remote context, or else Compose reports the problem
            return
        if (renamed := rename(text)) != text:
            rewritten = self._directory / f"{name}.Dockerfile"
            rewritten.write_text(renamed, "utf-8", "surrogateescape")
            if (ignored := Path(f"{path}.dockerignore")).is_file():
                shutil.copy(ignored, f"{rewritten}.dockerignore")
            build["dockerfile"] = str(rewritten).replace("$", "$$")

    def _names_of(self, name: str) -> set[str]:
        """Return the names that a service's build has outside a test."""
        service = self._original["services"][name]
        image = service.get("image") or f"{self._original['name']}-{name}"
        return set(map(_full_name, [image, *service["build"].get("tags", ())]))

    def _builder_of(self, image: str) -> str | None:
        builds = {
            name: service["build"]
            for name, service in self._original["services"].items()
            if "build" in service and _full_name(image) in self._names_of(name)
        }
        running = [name for name in builds if name in self._running]
        names = running or [name for name in builds if name in self._active] or list(builds)
        if any(builds[name] != builds[names[0]] for name in names):
            cause = f"The Compose services {' and '.join(names)} build the image {image} in different ways."
            raise LabError(cause, "Give each build its own image name.", USAGE)
        return names[0] if names else None


def _full_name(image: str) -> str:
    """Return one spelling for the names that Docker treats as equal."""
    name = re.sub(r"^((index\.)?docker\.io/)?(library/)?", "", image)
    return name if ":" in name.rpartition("/")[2] else f"{name}:latest"
