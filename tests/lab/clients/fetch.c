// Prints the page of each host in the arguments. It uses plain HTTP, because Debian has no TLS library for
// musl.
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static void fetch(const char *host, const struct addrinfo *server)
{
	const int fd = socket(server->ai_family, SOCK_STREAM, 0);
	if (connect(fd, server->ai_addr, server->ai_addrlen) == 0) {
		dprintf(fd, "GET / HTTP/1.0\r\nHost: %s\r\n\r\n", host);
		for (char byte = 0; read(fd, &byte, 1) == 1;)
			putchar(byte);
	} else {
		perror(host);
	}
	close(fd);
}

int main(int argc, char **argv)
{
	// Each host gets a process, because musl waits five seconds after SERVFAIL.
	for (int i = 1; i < argc; i++) {
		if (fork() != 0)
			continue;
		struct addrinfo *servers = NULL;
		const int error = getaddrinfo(argv[i], "80", NULL, &servers);
		if (error)
			printf("%s: %s\n", argv[i], gai_strerror(error));
		else
			fetch(argv[i], servers);
		return 0;
	}
	while (wait(NULL) > 0) {
	}
}
