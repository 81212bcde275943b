"""Shows, without splitbrain, that an UPDATE passes over a row of its snapshot that was deleted meanwhile.

Needs PyMySQL, and a scratch server with a database `test`, in which it replaces the table `passed_over`:

    python confirm_mariadb.py SOCKET
"""

import sys

import pymysql

one, other = (
    pymysql.connect(unix_socket=sys.argv[1], database="test", autocommit=True).cursor() for _ in "12"
)
one.execute("SET SESSION innodb_snapshot_isolation = ON, tx_isolation = 'REPEATABLE-READ'")
one.execute("CREATE OR REPLACE TABLE passed_over (id int PRIMARY KEY, v int, INDEX (v))")
for where in ("id = 1", "v BETWEEN 0 AND 9"):
    one.execute("REPLACE INTO passed_over SELECT seq, 100 * seq - 95 FROM seq_1_to_50")
    one.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
    other.execute("DELETE FROM passed_over WHERE id = 1")
    try:
        changed = one.execute(f"UPDATE passed_over SET v = 7 WHERE {where}")
        one.execute(f"SELECT * FROM passed_over WHERE {where}")
        print(f"WHERE {where}: UPDATE changed {changed} rows, and SELECT then found {list(one.fetchall())}")
    except pymysql.OperationalError as error:
        print(f"WHERE {where}: refused with error {error.args[0]}")
    one.execute("COMMIT")
