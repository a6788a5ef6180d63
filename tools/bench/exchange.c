// The least that a replicated write costs on this machine: a client sends a block to three
// processes over TCP and waits until two of them have answered 64 bytes. Nothing is stored.
//
//   exchange serve BLOCK               listens on a free port, which it prints
//   exchange run BLOCK DEPTH MS PORT…  prints operations a second, p50 and p99 in µs, CPU µs of this process

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { ANSWER = 64, MOST_DEPTH = 1024, MOST_PEERS = 7 };

static void die(const char *what) {
	perror(what);
	exit(1);
}

static int64_t now(clockid_t clock) {
	struct timespec t;
	if (clock_gettime(clock, &t) != 0) die("clock_gettime");
	return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static void all(int fd, char *p, size_t n, int out) {
	while (n > 0) {
		ssize_t done = out ? write(fd, p, n) : read(fd, p, n);
		if (done == 0 || (done < 0 && errno == ECONNRESET)) exit(0); // the other end has finished
		if (done < 0) die(out ? "write" : "read");
		p += done;
		n -= (size_t)done;
	}
}

static void at_once(int fd) {
	int yes = 1;
	if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0) die("TCP_NODELAY");
}

static void serve(size_t block) {
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof a;
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	if (fd < 0 || bind(fd, (struct sockaddr *)&a, len) != 0 || listen(fd, 1) != 0 ||
	    getsockname(fd, (struct sockaddr *)&a, &len) != 0)
		die("listen");
	printf("%d\n", ntohs(a.sin_port));
	fflush(stdout);
	int c = accept(fd, NULL, NULL);
	if (c < 0) die("accept");
	at_once(c);
	char *p = malloc(block), answer[ANSWER] = {0};
	if (p == NULL) die("malloc");
	for (;;) {
		all(c, p, block, 0);
		all(c, answer, ANSWER, 1);
	}
}

static int by_time(const void *a, const void *b) {
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

static void run(size_t block, int depth, int64_t ms, int peers, char **ports) {
	struct pollfd fds[MOST_PEERS];
	int64_t answered[MOST_PEERS] = {0}, begun[MOST_DEPTH];
	size_t part[MOST_PEERS] = {0}, room = 1 << 20, ops = 0;
	char *p = calloc(1, block), buf[64 * ANSWER];
	int64_t *took = malloc(room * sizeof *took), sent = 0, done = 0;
	if (p == NULL || took == NULL) die("malloc");
	for (int i = 0; i < peers; i++) {
		struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK), .sin_port = htons((uint16_t)atoi(ports[i]))};
		int fd = socket(AF_INET, SOCK_STREAM, 0);
		if (fd < 0 || connect(fd, (struct sockaddr *)&a, sizeof a) != 0) die("connect");
		at_once(fd);
		fds[i] = (struct pollfd){.fd = fd, .events = POLLIN};
	}
	int64_t start = now(CLOCK_MONOTONIC), end = start + ms * 1000000, at = start;
	while (done < sent || at < end) {
		while (sent - done < depth && at < end) {
			begun[sent % depth] = at = now(CLOCK_MONOTONIC);
			for (int i = 0; i < peers; i++) all(fds[i].fd, p, block, 1);
			sent++;
		}
		if (poll(fds, (nfds_t)peers, -1) < 0) die("poll");
		for (int i = 0; i < peers; i++) {
			if (!(fds[i].revents & (POLLIN | POLLHUP | POLLERR))) continue;
			ssize_t n = read(fds[i].fd, buf, sizeof buf);
			if (n <= 0) die("read an answer");
			part[i] += (size_t)n;
			answered[i] += (int64_t)(part[i] / ANSWER);
			part[i] %= ANSWER;
		}
		at = now(CLOCK_MONOTONIC);
		for (;; done++) { // is the next one answered by a majority?
			int have = 0;
			for (int i = 0; i < peers; i++) have += answered[i] > done;
			if (done == sent || have <= peers / 2) break;
			if (ops == room) {
				took = realloc(took, (room *= 2) * sizeof *took);
				if (took == NULL) die("realloc");
			}
			took[ops++] = at - begun[done % depth];
		}
	}
	qsort(took, ops, sizeof *took, by_time);
	printf("%.0f %.3f %.3f %.3f\n", (double)ops * 1e9 / (double)(at - start), (double)took[ops / 2] / 1e3,
	       (double)took[ops * 99 / 100] / 1e3, (double)now(CLOCK_PROCESS_CPUTIME_ID) / 1e3 / (double)ops);
}

int main(int argc, char **argv) {
	if (argc == 3 && strcmp(argv[1], "serve") == 0) {
		serve((size_t)atol(argv[2]));
	} else if (argc > 5 && argc <= 5 + MOST_PEERS && strcmp(argv[1], "run") == 0 && atoi(argv[3]) >= 1 && atoi(argv[3]) <= MOST_DEPTH) {
		run((size_t)atol(argv[2]), atoi(argv[3]), atol(argv[4]), argc - 5, argv + 5);
	} else {
		fprintf(stderr, "usage: exchange serve BLOCK | exchange run BLOCK DEPTH MS PORT…\n");
		return 2;
	}
	return 0;
}
