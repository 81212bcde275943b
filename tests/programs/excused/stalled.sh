# Runs a command, and stops it for 4 s while it waits for a server, as an overloaded machine would.
"$@" >output 2>&1 &
until grep -qs '"phase": *"end"' store/*/*/faults.jsonl; do sleep 0.2; done
sleep 7
kill -STOP $!
sleep 4
kill -CONT $!
wait $!
code=$?
cat output
exit $code
