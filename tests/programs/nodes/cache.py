"""Two caches before a database. Each checks its copy with the database before it serves it."""

from splitbrain.systems import KeyValueRequests, Node, Role, System


class Database(Node):
    def setup(self):
        self.cells = {}  # by key: the version and the value
        self.writes = set()

    def on_load(self, src, request, key):
        self.send(src, "loaded", request=request, key=key, cell=self.cells.get(key, [0, None]))

    def on_store(self, src, request, key, value):
        if tuple(request) not in self.writes:
            self.persist("cell", request=request, key=key, value=value)
        self.send(src, "stored", request=request)

    def wrote_cell(self, request, key, value):
        self.writes.add(tuple(request))
        self.cells[key] = [self.cells.get(key, [0])[0] + 1, value]


class Cache(Node):
    """Keeps values, but asks the database at each read whether its copy is current, as with an ETag."""

    def setup(self):
        self.copies = {}
        self.open = {}

    def serve_read(self, request, key):
        self.open[tuple(request)] = request
        self.send("database", "load", request=request, key=key)

    def serve_write(self, request, key, value):
        self.open[tuple(request)] = request
        self.copies.pop(key, None)
        self.send("database", "store", request=request, key=key, value=value)

    def on_loaded(self, src, request, key, cell):
        if cell[0] >= self.copies.get(key, [0])[0]:
            self.copies[key] = cell
        if asked := self.open.pop(tuple(request), None):
            self.answer(asked, value=self.copies[key][1])

    def on_stored(self, src, request):
        if asked := self.open.pop(tuple(request), None):
            self.answer(asked)


class Good(System):
    name = "cache"
    summary = "caches that revalidate"
    roles = {"cache": Role(Cache, 2), "database": Role(Database, fixed=True)}
    workloads = ("read-write",)
    client = KeyValueRequests()


class Trusting(Cache):
    """Serves its copy without asking, although another cache may have taken a write."""

    def serve_read(self, request, key):
        if key in self.copies:
            self.answer(request, value=self.copies[key][1])
        else:
            super().serve_read(request, key)


class Bad(Good):
    roles = {**Good.roles, "cache": Role(Trusting, 2)}
