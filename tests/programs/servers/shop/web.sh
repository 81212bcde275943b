# Publishes the database's price. With LOCK=yes it refuses to start if the lock file of an earlier start is left.
if [ "$LOCK" = yes ]; then
    /busybox mkdir /lock || exec /busybox sleep 1000
fi
/busybox mkdir -p /www
/busybox httpd -h /www
while true; do
    /busybox wget -qO /www/new http://db/price && /busybox mv /www/new /www/price
    /busybox sleep 0.2
done
