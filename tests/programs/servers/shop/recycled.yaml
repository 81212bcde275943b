# A web server that makes way for a new one every four seconds. With BUG it does so only once it has been restarted.
services:
  web:
    build: .
    command:
      - /busybox
      - sh
      - -c
      - |
        if [ -n "$$BUG" ] && [ ! -e /started ]; then
            /busybox touch /started
            exec /busybox httpd -f -h /
        fi
        /busybox httpd -f -h / &
        /busybox sleep 4
    environment: [BUG]
    restart: always
    ports: ["8000:80"]
    healthcheck: {test: [CMD, /busybox, wget, -Y, "off", -qO-, 127.0.0.1/price], interval: 300ms}
