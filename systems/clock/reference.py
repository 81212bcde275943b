"""The time server (Cristian 1989), whose clock follows an external reference."""

from .. import Node


class Reference(Node):
    """Answers time requests."""

    def on_ask(self, src: str, asked: int) -> None:
        """Answer with true time, and echo the sender's timestamp."""
        self.send(src, "tell", asked=asked, time=self.clock.wall)
