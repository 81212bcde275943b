# A web server that copies a file from another service. Copy a static busybox into this folder first.
services:
  db:
    build: .
    command: [/busybox, httpd, -f, -h, /]
  web:
    build: .
    command: [/busybox, sh, /web.sh]
    environment: [LOCK]
    ports: ["8000:80"]
    depends_on: [db]
