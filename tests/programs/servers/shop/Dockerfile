FROM scratch
COPY busybox /busybox
COPY web.sh /web.sh
COPY price /price
