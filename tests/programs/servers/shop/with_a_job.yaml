# The shop, with one more container, which ends with status 0 after SECONDS_TO_RUN.
services:
  db:
    build: .
    command: [/busybox, httpd, -f, -h, /]
  web:
    build: .
    command: [/busybox, sh, /web.sh]
    ports: ["8000:80"]
    depends_on: [db]
  job:
    build: .
    command: [/busybox, sleep, "${SECONDS_TO_RUN}"]
