"""A store that speaks S3 with `--at`: https://KEY_ID:SECRET@HOST/BUCKET?region=REGION&cacert=FILE."""

import os
import re
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from hashlib import md5
from typing import Any

from botocore.exceptions import ClientError

from splitbrain.servers import ServerNode
from splitbrain.servers.adapter import HEARTBEAT_KEY
from splitbrain.servers.endpoints import Endpoint
from splitbrain.servers.hazards import (
    BUCKET_REPLICATION,
    CHANGE_FEED,
    EMPTY,
    OBJECT_LOCK,
    UNDELETABLE,
    Absent,
    Answer,
    Inspection,
    Present,
    Unknown,
    present_if,
)
from splitbrain.servers.s3 import S3Servers

BATCH_OBJECTS = 500
"""S3 takes up to 1,000, but a small store has to answer within the timeout of one call."""
PARALLEL_DELETIONS = 8
LARGEST_BYTES = 100_000
OF_OBJECTS = {"cold_keys": 20, "largest": LARGEST_BYTES}
FORBIDDEN, BAD_REQUEST, NOT_FOUND, NOT_IMPLEMENTED = 403, 400, 404, (405, 501)
NOT_CONFIGURED = re.compile(
    r"NotFound|NoSuch(?!Bucket\b)|NotImplemented|Not ?Supported|is missing", re.IGNORECASE
)
"""Matches the various errors by which stores say that they, or a bucket, lack a feature."""
TOKENS = ("session_token", "aws_session_token")
"""The two names of the option with the third part of temporary credentials."""
NOTIFICATIONS = ("TopicConfigurations", "QueueConfigurations", "LambdaFunctionConfigurations")


class RunningS3(S3Servers):
    """It uses a bucket that exists, and small objects. It asks no profile or metadata service for a key."""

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
        endpoint.refuse_options_but(("region", "cacert", *TOKENS))
        self.bucket = endpoint.database.strip("/")
        host = f"[{node.address}]" if ":" in node.address else node.address
        db = self._session.create_client(
            "s3", endpoint.options.get("region", "us-east-1"), config=self._config(timeout),
            endpoint_url=f"{endpoint.scheme}://{host}:{node.port}", verify=endpoint.options.get("cacert"),
            aws_access_key_id=endpoint.user, aws_secret_access_key=endpoint.password,
            aws_session_token=_session_token(endpoint),
        )  # fmt: skip
        db.list_objects_v2(Bucket=self.bucket, Prefix=self.guest_prefix, MaxKeys=1)
        return db

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        inspection.rule_out(
            OBJECT_LOCK, "whether the bucket locks new objects", lambda: self._object_lock(db)
        )
        inspection.look_for(
            BUCKET_REPLICATION, "whether the bucket is replicated", lambda: self._replication(db)
        )
        inspection.look_for(
            CHANGE_FEED, "whether the bucket sends notifications", lambda: self._notification(db)
        )
        if not inspection.is_refused:  # even a deletion of nothing may be notified
            inspection.look_for(
                UNDELETABLE, "whether we may delete our objects", lambda: self._undeletable(db)
            )

    def _object_lock(self, db: Any) -> Answer:
        found = self._configuration(db.get_object_lock_configuration)
        if found is None:
            return Absent()
        lock = found["ObjectLockConfiguration"]
        if retention := lock.get("Rule", {}).get("DefaultRetention"):
            unit = "Years" if retention.get("Years") else "Days"
            time = f"{retention[unit]} {unit.lower()[: -1 if retention[unit] == 1 else None]}"
            return Present(f"the bucket would lock each of our objects for {time}")
        return Absent() if "ObjectLockEnabled" in lock else Unknown(EMPTY)

    def _replication(self, db: Any) -> Answer:
        found = self._configuration(db.get_bucket_replication)
        rules = () if found is None else found["ReplicationConfiguration"]["Rules"]
        harm = "a replication rule would copy our objects to where we can't remove them"
        return present_if(any(rule["Status"] == "Enabled" and self._covers(rule) for rule in rules), harm)

    def _notification(self, db: Any) -> Answer:
        """Return whether the bucket would send a notification for each object that the test writes.

        S3 answers with an empty document if no notifications are configured.
        """
        targets = self._configuration(db.get_bucket_notification_configuration) or {}
        rules = [rule for kind in NOTIFICATIONS for rule in targets.get(kind, ())]
        harm = "the bucket would send a notification for each of our objects"
        return present_if("EventBridgeConfiguration" in targets or any(map(self._covers, rules)), harm)

    def _undeletable(self, db: Any) -> Answer:
        """Return whether these credentials lack the right to delete objects, so that ours would stay.

        The test deletes a key that doesn't exist, in a way that leaves no delete marker.
        """
        has_versions = "Status" in (self._configuration(db.get_bucket_versioning) or {})
        nothing = {"Bucket": self.bucket, "Key": f"{self.guest_prefix}nothing"}
        try:
            if has_versions:
                db.list_object_versions(Bucket=self.bucket, Prefix=self.guest_prefix, MaxKeys=1)
                db.delete_object(**nothing, VersionId="null")
            else:
                db.delete_object(**nothing)
        except ClientError as error:
            if _status(error) == FORBIDDEN:
                what = "list and delete versions" if has_versions else "delete objects"
                return Present(f"this key may not {what}, so all that we write would stay")
            if _status(error) != NOT_FOUND:
                raise
        return Absent()

    def _configuration(self, get: Callable[..., Any]) -> Any:
        """Return a part of the bucket's configuration, or None if the store says that there is none."""
        try:
            return get(Bucket=self.bucket)
        except ClientError as error:
            if _is_not_configured(error):
                return None
            raise

    def _covers(self, rule: Mapping[str, Any]) -> bool:
        """Return whether the filter of a bucket's rule matches our keys, which have no tags or extension."""
        own = rule.get("Filter", {})
        own = {**own, **own.get("And", {})}
        of_keys = {each["Name"].lower(): each["Value"] for each in own.get("Key", {}).get("FilterRules", ())}
        prefix = of_keys.get("prefix") or own.get("Prefix") or rule.get("Prefix") or ""
        has_tags = own.get("Tags") or own.get("Tag", {}).get("Key")
        return self.guest_prefix.startswith(prefix) and not has_tags and "." not in of_keys.get("suffix", "")

    def form(self, dbs: Sequence[Any]) -> None:
        self.ready(dbs[0])

    def write_guest_heartbeat(self, db: Any, number: int) -> None:
        db.put_object(Bucket=self.bucket, Key=self.guest_prefix + HEARTBEAT_KEY, Body=str(number).encode())

    def read_guest_heartbeat(self, db: Any) -> Any:
        return db.head_object(Bucket=self.bucket, Key=self.guest_prefix + HEARTBEAT_KEY)["ETag"]

    def guest_names(self, db: Any) -> list[str]:
        prefix = self.guest_prefix or "splitbrain_"
        objects = self._listed(db, "list_objects_v2", prefix, "Contents")
        return [entry["Key"] for entry in (*objects, *self._versions(db, prefix), *self._uploads(db, prefix))]

    def remove_guest(self, db: Any) -> None:
        # What can't be deleted, such as a locked version, is found by `guest_names` afterwards.
        versions = self._versions(db, self.guest_prefix)
        self._delete_all(db, [{"Key": entry["Key"], "VersionId": entry["VersionId"]} for entry in versions])
        for entry in self._uploads(db, self.guest_prefix):
            with suppress(ClientError):
                db.abort_multipart_upload(Bucket=self.bucket, Key=entry["Key"], UploadId=entry["UploadId"])
        versioned = {entry["Key"] for entry in versions if entry["VersionId"] != "null"}
        listed = self._listed(db, "list_objects_v2", self.guest_prefix, "Contents")
        # Deleting a key that has versions would only hide it behind a delete marker.
        objects = [{"Key": entry["Key"]} for entry in listed if entry["Key"] not in versioned]
        if objects and db.delete_object(Bucket=self.bucket, **objects[0]).get("DeleteMarker"):
            raise PermissionError("the bucket keeps versions, which this key may not list")
        self._delete_all(db, objects[1:])

    def _delete_all(self, db: Any, objects: Sequence[Mapping[str, str]]) -> None:
        """Delete objects or versions in batches. If the store has no batches, delete several at a time."""

        def delete(one: Mapping[str, str]) -> None:
            with suppress(ClientError):
                db.delete_object(Bucket=self.bucket, **one)

        db.meta.events.register("before-sign.s3.DeleteObjects", _add_md5, unique_id="splitbrain-md5")
        for first in range(0, len(objects), BATCH_OBJECTS):
            batch = objects[first : first + BATCH_OBJECTS]
            try:
                db.delete_objects(Bucket=self.bucket, Delete={"Objects": batch, "Quiet": True})
            except ClientError:
                with ThreadPoolExecutor(PARALLEL_DELETIONS) as threads:
                    list(threads.map(delete, batch))

    def _versions(self, db: Any, prefix: str) -> list[Mapping[str, Any]]:
        return self._listed_if_possible(db, "list_object_versions", prefix, "Versions", "DeleteMarkers")

    def _uploads(self, db: Any, prefix: str) -> list[Mapping[str, Any]]:
        return self._listed_if_possible(db, "list_multipart_uploads", prefix, "Uploads")

    def _listed_if_possible(self, db: Any, call: str, prefix: str, *parts: str) -> list[Mapping[str, Any]]:
        try:
            return list(self._listed(db, call, prefix, *parts))
        except ClientError as error:
            if _status(error) in (
                FORBIDDEN,
                BAD_REQUEST,
                NOT_FOUND,
                *NOT_IMPLEMENTED,
            ):  # not every store or key can list these
                return []
            raise

    def _listed(self, db: Any, call: str, prefix: str, *parts: str) -> Iterator[Mapping[str, Any]]:
        for page in db.get_paginator(call).paginate(Bucket=self.bucket, Prefix=prefix):
            # A store that ignores the prefix must not get its owner's objects deleted.
            yield from (
                entry for part in parts for entry in page.get(part, ()) if entry["Key"].startswith(prefix)
            )


def _add_md5(request: Any, **_more: object) -> None:
    """Add the checksum that older stores demand of a batch. botocore sends only a newer one."""
    if "Content-MD5" not in request.headers:
        request.headers["Content-MD5"] = b64encode(md5(request.body, usedforsecurity=False).digest()).decode()


def _session_token(endpoint: Endpoint) -> str | None:
    """Return the URL's token, or else that of the environment, unless that belongs to another key."""
    given = next((endpoint.options[name] for name in TOKENS if name in endpoint.options), None)
    if given is None and os.environ.get("AWS_ACCESS_KEY_ID", endpoint.user) == endpoint.user:
        given = os.environ.get("AWS_SESSION_TOKEN")
    return given or None


def _is_not_configured(error: ClientError) -> bool:
    said = " ".join(str(error.response.get("Error", {}).get(part)) for part in ("Code", "Message"))
    status = _status(error)
    return status in NOT_IMPLEMENTED or (
        status in (BAD_REQUEST, NOT_FOUND) and bool(NOT_CONFIGURED.search(said))
    )


def _status(error: ClientError) -> int:
    return int(error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0))
