# A web server that copies a price from a database. It has a bug, which RECONNECT=yes mends.
services:
  db:
    image: busybox
    command: [sh, -c, "mkdir -p /www && echo 42 >/www/price && exec httpd -f -h /www"]
    healthcheck: {test: "wget -qO- 127.0.0.1/price", interval: 1s, timeout: 5s}
  web:
    image: busybox
    command: [sh, /web.sh]
    environment: [RECONNECT]
    volumes: ["./web.sh:/web.sh:ro"]
    ports: ["8000:80"]
    depends_on: {db: {condition: service_healthy}}
