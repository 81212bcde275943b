"""Real programs with child processes, beside a store. With `crash`, a child segfaults after a restart."""

from splitbrain.servers import ServerRole
from splitbrain.servers.adapters.postgresql import PostgreSQL

TEMPORARY = " ".join(f"{kind}_temp_path .;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
NGINX = f"""daemon off; pid nginx.pid; error_log stderr; worker_processes 2; events {{}}
http {{ access_log off; {TEMPORARY} }}"""
JAVA = """public class Busy {
    static int length(String text) { return text.length(); }

    public static void main(String[] words) throws Exception {
        for (long turn = 1; ; turn++) {
            try {
                length(turn % 500_000 == 0 ? null : "");  // compiled code finds null by a SIGSEGV
            } catch (NullPointerException expected) {
                Thread.sleep(50);
            }
            if (words.length > 0 && turn > 2_000_000) {
                var field = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
                field.setAccessible(true);
                ((sun.misc.Unsafe) field.get(null)).putInt(0, 0);
            }
        }
    }
}"""
SIGNAL_A_CHILD = "(until sleep 2; pkill -SEGV -n -P $$ {}; do :; done) &"


class Masters(PostgreSQL):
    nodes = {"db": ServerRole(port=5432, user="postgres"), "master": ServerRole(user="postgres")}
    settings = {**PostgreSQL.settings, "program": "", "crash": False}
    defaults = {"rate": 30, "concurrency": 2}
    recovery = 6

    def files(self, node):
        return {**super().files(node), "nginx.conf": NGINX, "Busy.java": JAVA}

    def prepare(self, node):
        if node.role == "db":
            return super().prepare(node)
        # On a busy machine, compiling at each start would outlast the time between two faults.
        return [["javac", f"{node.home}/Busy.java"]] if self.settings["program"] == "java" else []

    def version_command(self, node):
        return ()

    def start(self, node):
        program = self.settings["program"]
        crashes = self.settings["crash"] and not node.first_incarnation
        if node.role == "db":
            # It starts only after the recovery, during which a child's crash ends the whole server.
            signal = SIGNAL_A_CHILD.format("-f '[w]alwriter'") * crashes
            return ["sh", "-c", f'{signal} exec "$@"', "sh", *super().start(node)]
        if program == "java":
            return ["sh", "-c", f"while :; do java -Xmx32m -cp {node.home} Busy {'crash' * crashes}; done"]
        command = {
            "nginx": f"nginx -p {node.folder} -e stderr -c {node.home}/nginx.conf",
            "gunicorn": f"gunicorn --bind {node.address}:8080 --workers 2 wsgiref.simple_server:demo_app",
            "postgres": "sleep infinity",
        }[program]
        return ["sh", "-c", f"{SIGNAL_A_CHILD.format(f'-x {program}') * crashes} exec {command}"]
