"""A small project, and a store of images that belongs to the test."""

import shutil
import subprocess

import pytest

DOCKERFILE = r"""FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "sh", "-c", "/bin/busybox --install -s /bin && mkdir -p /etc /data /tmp /www && \
  echo seeded >/data/first && printf 'root:x:0:0::/:/bin/sh\\napp:x:999:999::/:/bin/sh\\n' >/etc/passwd"]
CMD ["sleep", "infinity"]
"""
PROJECT = """services:
  web:
    build: image
    command:
      - sh
      - -c
      - |
        echo $$$$ >>/www/starts; echo changed >/bound/file; chown app /data
        cp /data/first /run/secrets/word /www
        exec su app -c 'id -u >/data/user; exec httpd -f -p 80 -h /www'
    networks: {default: {aliases: [front]}}
    secrets: [word]
    volumes: ["data:/data", "./bound:/bound"]
    healthcheck: {test: "wget -qO- 127.0.0.1/first && grep 999 /data/user", interval: 0.2s}
  migrate:
    build: image
    command: sh -c 'wget -qO /common/migrated front/first'
    volumes: ["common:/common"]
    depends_on: {web: {condition: service_healthy}}
  tester:
    build: image
    environment: [STARTS]
    volumes: ["./tests:/opt/antithesis/test/v1/main", "common:/common"]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {data: , common: }
secrets: {word: {file: word.txt}}
"""
COMMANDS = {
    "first_look": "grep seeded /common/migrated && wget -qO- web/word | grep -q swordfish",
    "parallel_driver_get": "timeout 1 wget -qO- web/first; true",
    "helper_unused": "false",
    "finally_count": 'pids=$(wget -qO- web/starts | xargs); echo "PIDs: $pids"; [ "$pids" = "$STARTS" ]',
}


@pytest.fixture
def compose():
    if not shutil.which("docker-compose"):
        pytest.skip("this needs docker-compose")


@pytest.fixture
def project(compose, namespaces, tmp_path, monkeypatch):
    if not all(map(shutil.which, ("busybox", "buildah", "runc", "skopeo", "umoci"))):
        pytest.skip("this needs busybox-static, buildah, runc, skopeo and umoci")
    storage = f'[storage]\ndriver="vfs"\ngraphroot="{tmp_path}/graph"\nrunroot="{tmp_path}/run"\n'
    files = {
        "compose.yaml": PROJECT,
        "image/Dockerfile": DOCKERFILE,
        "bound/file": "mine",
        "word.txt": "swordfish",
    }
    files |= {f"tests/{name}": f"#!/bin/sh\n{text}\n" for name, text in COMMANDS.items()}
    for name, text in {**files, "../storage.conf": storage}.items():
        (path := tmp_path / "app" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)
    shutil.copy(shutil.which("busybox"), tmp_path / "app/image")
    monkeypatch.setenv("CONTAINERS_STORAGE_CONF", str(tmp_path / "storage.conf"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "app"


@pytest.fixture
def busybox(project):
    build = ["buildah", "bud", "--isolation=chroot", "--tag=busybox", project / "image"]
    subprocess.run(build, check=True, capture_output=True)
