# Serves the database's price for as long as it can be refreshed.
refresh() {
    while wget -qO /www/new db/price; do
        mv /www/new /www/price
        sleep 0.1
    done
    echo "lost the database" >&2
    rm -f /www/price
}

mkdir -p /www
{
    refresh
    while [ "$RECONNECT" = yes ]; do
        sleep 0.1
        refresh
    done
} &
exec httpd -f -h /www
