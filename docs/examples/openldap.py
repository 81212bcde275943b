"""OpenLDAP with three providers. Each takes writes at once, and the others fetch them later."""

from contextlib import suppress

import ldap3
from ldap3.core.exceptions import LDAPEntryAlreadyExistsResult

from splitbrain.servers import Servers

SUFFIX = "o=test"
MANAGER = f"cn=manager,{SUFFIX}"
PASSWORD = "test"  # noqa: S105  of a throwaway directory


class OpenLdap(Servers):
    """A set is a group of entries, one for each element."""

    port = 3890
    packages = {"slapd": "slapd"}
    workloads = ("set-full",)
    defaults = {"rate": 20}

    def files(self, node):
        lines = [
            "include /etc/ldap/schema/core.schema",
            "modulepath /usr/lib/ldap",
            "moduleload back_mdb",
            "moduleload syncprov",
            f"serverID {node.number}",
            "sizelimit unlimited",
            "database mdb",
            f"directory {node.folder}",
            f"suffix {SUFFIX}",
            f"rootdn {MANAGER}",
            f"rootpw {PASSWORD}",
            *(self.fetch_from(peer) for peer in node.cluster if peer.name != node.name),
            "multiprovider on",
            "overlay syncprov",
        ]
        return {"slapd.conf": "\n".join(lines) + "\n"}

    def fetch_from(self, peer):
        """Return the setting by which a node copies a peer's changes, and soon notices a broken link."""
        return (
            f"syncrepl rid={peer.number} provider={self.url(peer)} searchbase={SUFFIX} type=refreshAndPersist"
            f" bindmethod=simple binddn={MANAGER} credentials={PASSWORD}"
            ' retry="1 +" network-timeout=1 timeout=2 keepalive=1:2:1'
        )

    def url(self, node):
        """Return where a node listens."""
        return f"ldap://{node.address}:{node.port}"

    def start(self, node):
        return ["slapd", "-d", "none", "-f", node.home / "slapd.conf", "-h", self.url(node)]

    def version_command(self, node):
        return ["slapd", "-VV"]

    def connect(self, node, timeout):
        server = ldap3.Server(self.url(node), get_info=ldap3.NONE, connect_timeout=timeout)
        options = {"auto_bind": True, "raise_exceptions": True, "receive_timeout": max(1, int(timeout))}
        return ldap3.Connection(server, MANAGER, PASSWORD, **options)

    def close(self, db):
        db.unbind()

    def form(self, dbs):
        with suppress(LDAPEntryAlreadyExistsResult):
            dbs[0].add(SUFFIX, "organization")

    def ready(self, db):
        return db.search(SUFFIX, "(objectClass=*)", ldap3.BASE)

    def add(self, db, key, value):
        db.add(f"cn={key} {value},{SUFFIX}", "organizationalRole", {"ou": key, "description": str(value)})

    def final_read(self, db, key):
        db.search(SUFFIX, f"(ou={key})", attributes=["description"])
        return [int(entry.description.value) for entry in db.entries]
