"""A store that speaks S3 as its guest: https://KEY_ID:SECRET@HOST/BUCKET?region=REGION&cacert=FILE."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from botocore.exceptions import ClientError

from splitbrain.servers import ServerNode
from splitbrain.servers.s3 import S3Servers

LARGEST_BYTES = 100_000
OF_OBJECTS = {"cold_keys": 20, "largest": LARGEST_BYTES}


class S3Guest(S3Servers):
    """It uses a bucket that exists, and small objects. Credentials come from the URL alone."""

    schemes = ("http", "https")
    defaults = {
        **S3Servers.defaults,
        "workload_options": {
            **S3Servers.defaults["workload_options"],
            **dict.fromkeys(("objects", "plain-objects"), OF_OBJECTS),
        },
    }

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint = node.endpoint
        if not (endpoint.user and endpoint.database):
            raise ValueError("the URL needs a key's ID and a bucket, as in https://KEY_ID@HOST/BUCKET")
        self.bucket = endpoint.database.strip("/")
        host = f"[{node.address}]" if ":" in node.address else node.address
        db = self._session.create_client(
            "s3", endpoint.options.get("region", "us-east-1"), config=self._config(timeout),
            endpoint_url=f"{endpoint.scheme}://{host}:{node.port}", verify=endpoint.options.get("cacert"),
            aws_access_key_id=endpoint.user, aws_secret_access_key=endpoint.password,
        )  # fmt: skip
        db.list_objects_v2(Bucket=self.bucket, Prefix=self.guest_prefix, MaxKeys=1)
        return db

    def form(self, dbs: Sequence[Any]) -> None:
        self.ready(dbs[0])

    def guest_names(self, db: Any) -> list[str]:
        return [entry["Key"] for entry in self._listed(db, "list_objects_v2", "splitbrain_", "Contents")]

    def remove_guest(self, db: Any) -> None:
        # A bucket with versions keeps what is merely deleted. Not every store or key can list those.
        with suppress(ClientError):
            for entry in list(
                self._listed(db, "list_object_versions", self.guest_prefix, "Versions", "DeleteMarkers")
            ):
                db.delete_object(Bucket=self.bucket, Key=entry["Key"], VersionId=entry["VersionId"])
        with suppress(ClientError):
            for entry in list(self._listed(db, "list_multipart_uploads", self.guest_prefix, "Uploads")):
                db.abort_multipart_upload(Bucket=self.bucket, Key=entry["Key"], UploadId=entry["UploadId"])
        for entry in list(self._listed(db, "list_objects_v2", self.guest_prefix, "Contents")):
            db.delete_object(Bucket=self.bucket, Key=entry["Key"])

    def _listed(self, db: Any, call: str, prefix: str, *parts: str) -> Iterator[Mapping[str, Any]]:
        for page in db.get_paginator(call).paginate(Bucket=self.bucket, Prefix=prefix):
            # A store that ignores the prefix must not get its owner's objects deleted.
            yield from (
                entry for part in parts for entry in page.get(part, ()) if entry["Key"].startswith(prefix)
            )
