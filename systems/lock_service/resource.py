"""The resource that the locks guard: files, read and written whole, fenced by sequencers."""

from .. import Json, Node


class Resource(Node):
    """A file server, which has no session with the lock service and needs none (Burrows 2006, 2.4)."""

    def setup(self) -> None:
        self.files: dict[str, tuple[int, dict[str, Json]]] = {}

    def is_valid(self, file: str, token: int) -> bool:
        """Return whether a fencing token is at least the highest seen for a file (Burrows 2006, 2.4)."""
        return token >= self.files.get(file, (0, {}))[0]

    def on_fetch(self, src: str, file: str, token: int) -> None:
        """Send a file and record the new token, which fences off the previous holder."""
        if self.is_valid(file, token):
            _, content = self.files.get(file, (0, {}))
            self.persist("file", file=file, token=token, content=content)
            self.send(src, "fetched", file=file, token=token, content=content)

    def on_store(self, src: str, file: str, token: int, content: dict[str, Json]) -> None:
        """Replace a file, unless its lock has had another holder since."""
        if self.is_valid(file, token):
            self.persist("file", file=file, token=token, content=content)
            self.note("guarded", lock=file, token=token)
            self.send(src, "stored", token=token)
        else:
            self.note("refused", lock=file, token=token)

    def wrote_file(self, file: str, token: int, content: dict[str, Json]) -> None:
        self.files[file] = token, content
