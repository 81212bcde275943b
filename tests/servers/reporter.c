/* reporter ADDRESS: a server that tells each client about itself. It notes a SIGTERM in its working directory. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static void terminated(int number) { _exit(creat("terminated", 0600) < 0 ? number : 0); }

int main(int count, char **words) {
    if (count < 2 || !strcmp(words[1], "--version"))
        return printf("reporter %d\n", VERSION) < 0;
    signal(SIGTERM, terminated), signal(SIGPIPE, SIG_IGN), time(NULL);
    struct sockaddr_in address = {AF_INET, htons(7070), {inet_addr(words[1])}};
    struct pollfd listener = {socket(AF_INET, SOCK_STREAM, 0), POLLIN};
    setsockopt(listener.fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener.fd, (struct sockaddr *)&address, sizeof address) || listen(listener.fd, 9))
        return 1;
    for (;; time(NULL))
        if (poll(&listener, 1, 20) > 0) {
            int client = accept(listener.fd, NULL, NULL);
            dprintf(client,
                    "{\"version\": %d, \"uid\": %d, \"gid\": %d, \"time\": %ld, \"colour\": \"%s\", \"terminated\": %d, "
                    "\"sees_host\": %d, \"arguments\": %d}",
                    VERSION, getuid(), getgid(), time(NULL), getenv("COLOUR") ?: "", !access("terminated", R_OK),
                    !access("/usr/bin/cc", F_OK), count - 1);
            close(client);
        }
}
