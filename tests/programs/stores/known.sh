# Marks the crash of KnownCrash as known, and then searches the class that is given.
splitbrain explore ./hiding.py:KnownCrash --runs 100 --jobs 1 >first-search 2>&1
finding=$(splitbrain findings | grep -o 'plain-crash-[0-9a-z-]*' | head -1)
splitbrain findings known "$finding" --until 2099-01-01 >>first-search
began=$(date +%FT%T.%6N)
splitbrain explore "./hiding.py:$1" --runs 100 --jobs 1 || splitbrain findings excuse $? --since "$began"
