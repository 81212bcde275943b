import http.client
from pathlib import Path

from splitbrain.servers import Servers


class Good(Servers):
    port = 7000
    workloads = ("read-write",)
    build_command = "go build -o gokv ."
    flags = ()

    @staticmethod
    def serves(up):
        return up.members.all

    def start(self, node):
        return [
            Path(__file__).with_name("gokv"),
            node.address,
            node.cluster[0].address,
            node.folder,
            *self.flags,
        ]

    def connect(self, node, timeout):
        return http.client.HTTPConnection(node.address, node.port, timeout=timeout)

    def ask(self, db, method, key, body=None):
        db.request(method, f"/{key}", body)
        answer = db.getresponse()
        text = answer.read()
        if answer.status != 200:
            raise RuntimeError(text)
        return text

    def read(self, db, key):
        text = self.ask(db, "GET", key)
        return int(text) if text else None

    def write(self, db, key, value):
        self.ask(db, "PUT", key, str(value).encode())


class Bad(Good):
    flags = ("cache",)
