"""A key-value server in C, with its Makefile and adapter, and a regression of it."""

SOURCE = r"""
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* PUT /KEY/VALUE and GET /KEY, one request at a time. Each key is a file. */
int main(int count, char **words) {
    struct sockaddr_in address = {AF_INET, htons(atoi(words[2])), {inet_addr(words[1])}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1, generation = 0;
    signal(SIGPIPE, SIG_IGN);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 128)) return 1;
    for (;;) {
        int client = accept(listener, 0, 0);
        FILE *request = fdopen(client, "r"), *file;
        char line[512], key[128], value[128] = "", name[160];
        int fields = fgets(line, sizeof line, request) ? sscanf(line, "%*s /%127[^/ ]/%127s", key, value) : 0;
        while (fields > 0 && fgets(line, sizeof line, request) && strcmp(line, "\r\n")) continue;
        if (fields > 0) {
            snprintf(name, sizeof name, "%d-%s", generation, key);
            if (fields == 2) {
                fputs(value, file = fopen("new", "w"));
                fclose(file);
                rename("new", name);
            } else if ((file = fopen(name, "r"))) {
                fgets(value, sizeof value, file);
                fclose(file);
            }
            dprintf(client, "HTTP/1.0 %d X\r\nContent-Length: %zu\r\n\r\n%s",
                    *value ? 200 : 404, strlen(value), value);
        }
        fclose(request);
    }
}
"""
REGRESSION = SOURCE.replace("generation = 0", "generation = getpid()")
"""After a restart it doesn't find its files."""
ADAPTER = """
nodes = 1
port = 7400
tolerates = ["kill"]
recovery = 0.5
build = "make"
start = "${here}/bin/shelf ${address} ${port}"
defaults = { on = "local", rate = 60, concurrency = 4 }

[read]
get = "http://${address}:${port}/${key}"
value = '^(\\d+)$'
absent = { status = 404 }

[write]
put = "http://${address}:${port}/${key}/${value}"
ok = { status = 200 }
"""


def write_server(folder, source=SOURCE):
    """Write the project into a folder, and return the reference to its adapter."""
    (folder / "shelf.c").write_text(source)
    (folder / "shelf.toml").write_text(ADAPTER)
    (folder / "Makefile").write_text("bin/shelf: shelf.c\n\tmkdir -p bin && cc -w -o $@ shelf.c\n")
    (folder / ".gitignore").write_text("bin/\nstore/\n")
    return "./shelf.toml"
