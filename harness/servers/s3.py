"""The base class for stores that speak S3. A subclass needs only `port` and `start`. It uses botocore."""

from __future__ import annotations

import hashlib
import os
from collections import Counter
from typing import TYPE_CHECKING, Any, ClassVar

import botocore.session
from botocore.config import Config
from botocore.exceptions import ClientError

from .adapter import Failed, Servers

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .adapter import ServerNode

BUCKET = "test"
PART_BYTES = 5 << 20
"""The smallest part that S3 allows. A larger object is uploaded in parts."""


class S3Servers(Servers):
    """Runs `objects` and `register` on one bucket. The store's ETags have to be MD5 sums, as in S3."""

    access_key: ClassVar[str] = "splitbrain"
    secret_key: ClassVar[str] = "splitbrain"  # noqa: S105  of the run's own servers
    bucket = BUCKET
    workloads: ClassVar[tuple[str, ...]] = ("objects", "plain-objects", "register")
    takes = ("int64", "negative", "repeated", "missing-keys")
    defaults: ClassVar[Any] = {
        "rate": 40,
        "operation_timeout": 4,
        "workload_options": {"register": {"cas_absent": True}},
    }

    def __init__(self) -> None:
        self._etags: dict[Any, str] = {}
        self._values: dict[str, Any] = {}
        self._sizes: dict[Any, int] = {}
        self._keys = {"ready"}
        """The keys that a client has tried to write, or has asked about."""
        # With no files and keys of its own, the client looks for no profile, credentials or metadata service.
        ignored = dict.fromkeys(("config_file", "credentials_file"), (None, None, os.devnull, None))
        self._session = botocore.session.Session({**ignored, "profile": (None, None, None, None)})
        self._session.set_credentials(self.access_key, self.secret_key)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        url = f"http://{node.address}:{node.port}"
        return self._session.create_client("s3", "us-east-1", endpoint_url=url, config=self._config(timeout))

    def _config(self, timeout: float) -> Any:
        return Config(
            connect_timeout=timeout,
            read_timeout=timeout,
            retries={"total_max_attempts": 1, "mode": "standard"},
            proxies={},
            defaults_mode="legacy",  # "auto" would ask the metadata service for the region
            s3={"addressing_style": "path"},
            request_checksum_calculation="when_required",
            response_checksum_validation="when_required",
        )

    def form(self, dbs: Sequence[Any]) -> None:
        if not dbs[0].list_buckets()["Buckets"]:
            dbs[0].create_bucket(Bucket=self.bucket)

    def ready(self, db: Any) -> None:
        if (
            _etag_of(db.put_object(Bucket=self.bucket, Key=f"{self.guest_prefix}ready", Body=self._body(0)))
            != self._etags[0]
        ):
            raise TypeError("the store's ETags are not MD5 sums; switch its encryption off")

    def get(self, db: Any, key: str) -> Any:
        """Return an object's value, or what is wrong with its bytes or its ETag."""
        try:
            answer = db.get_object(Bucket=self.bucket, Key=key)
            body = answer["Body"].read()
        except ClientError as error:
            if _code(error) == "NoSuchKey":
                return None
            raise Failed(_code(error)) from error
        value = self._values.get(_etag(body))
        if value is None:
            return f"{len(body)} corrupt bytes"
        if answer.get("ETag", "").strip('"') and self._named_by(answer) != value:
            return f"{value} with the ETag of {self._named_by(answer)}"
        return value

    def list(self, db: Any, key: str) -> Any:
        """List the key's folder. Return the value that the key has there, or what is wrong with the list."""
        self._keys.add(key)  # whether this one may be there is for the checker to say
        folder = key.partition("/")[0]
        pages = db.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=folder)
        try:
            entries = [entry for page in pages for entry in page.get("Contents", ())]
        except ClientError as error:
            raise Failed(_code(error)) from error
        if flaw := self._flaw_of_listing(folder, entries):
            return flaw
        entry = next((entry for entry in entries if entry["Key"] == key), None)
        if entry is None:
            return None
        if _etag_of(entry) == '""':
            raise Failed("the key was listed without an ETag")  # which says nothing about its value
        return self._named_by(entry)

    def _flaw_of_listing(self, folder: str, entries: Sequence[Mapping[str, Any]]) -> str:
        """Describe an entry of a listing that no order of puts could explain, such as a duplicate, or ""."""
        counts = Counter(entry["Key"] for entry in entries)
        for entry in entries:
            key = entry["Key"]
            value = self._named_by(entry)
            if counts[key] > 1:
                return f"{key} listed {counts[key]} times"
            if not key.startswith(folder):
                return f"{key} listed under {folder}"
            # Stores on a file system may list the folder itself.
            if key not in self._keys and key != f"{folder}/":
                return f"{key} listed, but never put"
            if value in self._sizes and entry.get("Size") not in (None, self._sizes[value]):
                return f"{key} listed with {entry['Size']} bytes, not {self._sizes[value]}"
        return ""

    def _named_by(self, answer: Mapping[str, Any]) -> Any:
        """Return the value that an answer's ETag stands for."""
        return self._values.get(_etag_of(answer), f"unknown ETag {_etag_of(answer)}")

    def put(self, db: Any, key: str, value: Any, **condition: str) -> None:
        self._keys.add(key)
        body = self._body(value)
        where = {"Bucket": self.bucket, "Key": key}
        if len(body) <= PART_BYTES:
            db.put_object(**where, Body=body, **condition)
            return
        where["UploadId"] = db.create_multipart_upload(**where)["UploadId"]
        parts = [
            {"PartNumber": number, "ETag": db.upload_part(**where, PartNumber=number, Body=part)["ETag"]}
            for number, part in enumerate(_parts(body), start=1)
        ]
        db.complete_multipart_upload(**where, MultipartUpload={"Parts": parts}, **condition)

    def cas(self, db: Any, key: str, old: Any, new: Any) -> bool:
        """Put if the key is absent (`old` is None), or if it has that value."""
        if old is not None and old not in self._etags:
            raise Failed("the value to compare with was never written")
        try:
            self.put(db, key, new, **({"IfNoneMatch": "*"} if old is None else {"IfMatch": self._etags[old]}))
        except ClientError as error:
            if _code(error) == "PreconditionFailed" or (old is not None and _code(error) == "NoSuchKey"):
                return False
            raise
        return True

    def delete(self, db: Any, key: str) -> None:
        db.delete_object(Bucket=self.bucket, Key=key)

    read = get
    write = put

    def _body(self, value: Any) -> bytes:
        """Return a value's bytes, and remember their checksum, by which gets and listings know them again."""
        name, _, size = str(value).partition(":")
        body = name.encode() + hashlib.shake_128(name.encode()).digest(max(0, int(size or 0) - len(name)))
        self._sizes[value] = len(body)
        self._etags[value] = etag = _etag(body)
        # Some stores list an object that was uploaded in parts with the plain sum of its bytes.
        self._values[etag] = self._values[f'"{_md5(body).hex()}"'] = value
        return body


class S3(S3Servers):
    """Any store that speaks S3 and is already running: `--at https://KEY_ID@HOST/BUCKET`."""

    port = 443
    nodes = 1


def _parts(body: bytes) -> Sequence[bytes]:
    return [body[start : start + PART_BYTES] for start in range(0, len(body), PART_BYTES)]


def _etag(body: bytes) -> str:
    sums = [_md5(part) for part in _parts(body) or [b""]]
    return f'"{sums[0].hex()}"' if len(sums) == 1 else f'"{_md5(b"".join(sums)).hex()}-{len(sums)}"'


def _etag_of(answer: Mapping[str, str]) -> str:
    """Return an ETag in the quotes that some stores leave out."""
    return '"{}"'.format(answer["ETag"].strip('"'))


def _md5(data: bytes) -> bytes:
    return hashlib.md5(data, usedforsecurity=False).digest()


def _code(error: ClientError) -> str:
    return str(error.response.get("Error", {}).get("Code"))
