# Receives the controller's Python on a host that has none, and sets `found` to it (see portable_python.py).
#
# It needs a POSIX shell, gzip, and coreutils or BusyBox. The controller sets `name`, `folder`, `seconds`,
# `kilobytes` and `pieces`, which has the size of each piece. `files` has a line for each file: its digest, its
# offset and size in the stream, and its path. A piece is sent only when we ask, so `head` can't read too far.

unfit() {
    printf '{"unfit": {"step": "%s", "why": "%s", "full": %s}}\n' "$1" "$(printf %s "$2" | tr -d '"\\\n')" "${3:-false}"
    exit 1
}

is_private() {
    [ -O "$1" ] && case $(ls -ld "$1") in d????-??-*) ;; *) false ;; esac
}

allows_programs() {
    trial=$(mktemp "$1/splitbrain-python-trial.XXXXXX") && chmod 700 "$trial" && "$trial"
    set -- $?
    rm -f "$trial"
    return "$1"
}

choose_folder() {
    ours=splitbrain-$(id -u)
    for place in "${folder:-/var/tmp/$ours}" "/var/tmp/$ours" "/tmp/$ours" "$HOME/.$ours" "/run/$ours" "/dev/shm/$ours"; do
        mkdir -m 700 "$place" && is_new=true || is_new=false
        is_private "$place" && allows_programs "$place" && return
        ! $is_new || rmdir "$place"
    done 2>/dev/null
    unfit folder "no folder that this login can write to allows programs"
}

is_whole() (
    cd "$1" && echo "$files" | while read -r digest _ _ path; do echo "$digest  $path"; done | sha256sum -c
) >/dev/null 2>&1

unpack() (
    cd "$new" && gzip -d stream.gz && echo "$files" | while read -r _ offset size path; do
        mkdir -p "${path%/*}" && tail -c "+$((offset + 1))" stream | head -c "$size" >"$path" || exit
    done && rm stream && chmod -R 700 .
)

receive() {
    [ $(($(stat -f -c '%a * %S / 1000' "$place"))) -ge "$kilobytes" ] ||
        unfit folder "$place: less than $((kilobytes / 1000)) MB are free" true
    new=$(mktemp -d "$home.XXXXXX") || unfit folder "$place can't be written" true
    trap 'rm -rf "$new"' EXIT
    trap 'exit 1' HUP PIPE TERM
    for size in $pieces; do
        echo '{"next_piece": {}}'
        timeout "$seconds" head -c "$size" >>"$new/stream.gz" || break
    done
    unpack && is_whole "$new" || unfit folder "$place: Python did not arrive whole, so the disk may be full" true
    error=$("$new/bin/python3" -I -S -c 'import ctypes' 2>&1) ||
        unfit python "it has no Python 3.11, and this machine's doesn't run there: $error"
    mv -T "$new" "$home" 2>/dev/null || rm -rf "$new" # another controller was faster
    trap - EXIT HUP PIPE TERM
}

for tool in gzip sha256sum timeout; do
    command -v $tool >/dev/null || unfit python "it has no Python 3.11, and no $tool, which is needed to bring one"
done
choose_folder
home=$place/$name
if [ ! -d "$home" ]; then
    receive
elif ! is_whole "$home"; then
    rm -rf "$home"
    receive
fi
touch "$home"
found=$home/bin/python3
export PATH="$PATH:$home/bin"
