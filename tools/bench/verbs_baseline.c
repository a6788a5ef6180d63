/*
 * What libibverbs takes to do what a lane does with one record at a time: write it
 * into the ring at the far end with an immediate, write the CPU's cache back there,
 * and answer with a small inline send. x86-64 only.
 *
 *   verbs_baseline [OPTION...]
 *
 *     -a ADDRESS       of the server's card; without it the first that has an IPv4 address
 *     -s, -c           be only the server, or only its client; without it both run here
 *     -b BYTES         of a record (4096), a multiple of 64
 *     -n RECORDS       that are measured (10000), after a tenth as many that are not
 *     -m FILE          the server's ring: a device-dax; without it memory
 *     -p PORT          for the TCP connection by which they find each other (7471)
 *     -w MICROSECONDS  how long to poll before sleeping (0)
 *
 * The client prints one line: lane BYTES p50 NANOSECONDS p99 NANOSECONDS
 *
 * In a guest whose CPU QEMU emulates, the figures depend on what else the host does,
 * unless time goes by instructions: -accel tcg,thread=single -icount shift=0,sleep=off
 */
#include <arpa/inet.h>
#include <cpuid.h>
#include <errno.h>
#include <fcntl.h>
#include <immintrin.h>
#include <infiniband/verbs.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
  LINE = 64,
  RING = 16 << 20,
  DEPTH = 64,    /* of the queues, of which one record uses one or two */
  ANSWER = 8,    /* bytes: how far all is durable */
  ADDRESSES = 64 /* of a card, that are looked at */
};

static struct {
  struct in_addr address;
  bool server, client;
  uint32_t bytes, records;
  const char *memory;
  uint16_t port;
  double spin; /* ns */
} options = {.bytes = 4096, .records = 10000, .port = 7471};

static void fail(const char *what) {
  fprintf(stderr, "verbs_baseline: %s: %s\n", what, strerror(errno));
  exit(1);
}

/* check ends the program if something returned NULL or not 0. */
static void *check(void *made, const char *what) {
  if (!made) fail(what);
  return made;
}

static void check0(int failed, const char *what) {
  if (failed > 0) errno = failed; /* libibverbs returns errnos, the system -1 */
  if (failed) fail(what);
}

/* unmeasured records go before the others, so that all has been touched. */
static uint32_t unmeasured(void) { return options.records / 10; }

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1e9 + t.tv_nsec;
}

/* ---- the card */

struct card {
  struct ibv_context *context;
  struct ibv_gid_entry gid;
};

/* find_card opens the one with the address, or the first with any if that is 0. */
static struct card find_card(struct in_addr address) {
  struct ibv_device **list = check(ibv_get_device_list(NULL), "list the RDMA devices");
  for (struct ibv_device **d = list; *d; d++) {
    struct card card = {.context = check(ibv_open_device(*d), ibv_get_device_name(*d))};
    struct ibv_gid_entry gids[ADDRESSES];
    ssize_t n = ibv_query_gid_table(card.context, gids, ADDRESSES, 0);
    for (ssize_t i = 0; i < n; i++) {
      uint32_t words[4]; /* of ::ffff:a.b.c.d */
      memcpy(words, gids[i].gid.raw, sizeof words);
      bool ipv4 = !words[0] && !words[1] && words[2] == htonl(0xffff);
      if (gids[i].gid_type != IBV_GID_TYPE_ROCE_V2 || !ipv4) continue;
      if (address.s_addr && words[3] != address.s_addr) continue;
      card.gid = gids[i];
      ibv_free_device_list(list);
      return card;
    }
    ibv_close_device(card.context);
  }
  fprintf(stderr, "verbs_baseline: no RDMA device has the address %s\n", inet_ntoa(address));
  exit(1);
}

static struct in_addr first_address(void) {
  struct card card = find_card((struct in_addr){0});
  struct in_addr address;
  memcpy(&address, card.gid.gid.raw + 12, sizeof address);
  ibv_close_device(card.context);
  return address;
}

/* ---- one end */

struct end {
  struct card card;
  struct ibv_comp_channel *channel;
  struct ibv_cq *cq;
  struct ibv_qp *qp;
  char *ring, *answer;
  struct ibv_mr *ring_mr, *answer_mr;
};

/* What the ends tell each other. */
struct hello {
  union ibv_gid gid;
  uint64_t ring;
  uint32_t key, pair, mtu;
  uint32_t bytes, records; /* the client's, and all that it will write */
};

static char *map(const char *file, size_t size) {
  int fd = file ? open(file, O_RDWR) : -1;
  if (file && fd < 0) fail(file);
  char *p = mmap(NULL, size, PROT_READ | PROT_WRITE, file ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS, fd, 0);
  if (p == MAP_FAILED) fail("map the memory");
  return p;
}

static void post_receive(struct end *e) {
  struct ibv_sge sge = {.addr = (uintptr_t)e->answer, .length = ANSWER, .lkey = e->answer_mr->lkey};
  struct ibv_recv_wr wr = {.sg_list = &sge, .num_sge = 1}, *bad;
  check0(ibv_post_recv(e->qp, &wr, &bad), "post a receive");
}

static void exchange(int peer, const struct hello *mine, struct hello *theirs) {
  if (write(peer, mine, sizeof *mine) != sizeof *mine) fail("tell the other end");
  if (recv(peer, theirs, sizeof *theirs, MSG_WAITALL) != sizeof *theirs) fail("hear from the other end");
}

static void gone(int signal) {
  static const char text[] = "verbs_baseline: the other end has gone\n";
  (void)signal;
  _exit(write(STDERR_FILENO, text, sizeof text - 1) < 0 ? 2 : 1);
}

/* watch ends the program when the other end does: a card may never say so. */
static void watch(int peer) {
  signal(SIGIO, gone);
  check0(fcntl(peer, F_SETOWN, getpid()), "watch the other end");
  check0(fcntl(peer, F_SETFL, O_ASYNC), "watch the other end");
}

/* open_end connects a queue pair with the one at the other end of a TCP connection, on
 * the card that has this end's address. */
static struct hello open_end(struct end *e, int peer, const char *memory) {
  struct sockaddr_in self;
  socklen_t length = sizeof self;
  check0(getsockname(peer, (struct sockaddr *)&self, &length), "ask for this end's address");
  e->card = find_card(self.sin_addr);
  struct ibv_context *context = e->card.context;
  struct ibv_port_attr port;
  check0(ibv_query_port(context, e->card.gid.port_num, &port), "ask about the port");

  struct ibv_pd *pd = check(ibv_alloc_pd(context), "make a protection domain");
  e->ring = map(memory, RING);
  e->ring_mr = ibv_reg_mr(pd, e->ring, RING, IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_REMOTE_WRITE);
  check(e->ring_mr, "register the ring");
  e->answer = map(NULL, ANSWER);
  e->answer_mr = check(ibv_reg_mr(pd, e->answer, ANSWER, IBV_ACCESS_LOCAL_WRITE), "register memory");
  e->channel = check(ibv_create_comp_channel(context), "make a completion channel");
  e->cq = check(ibv_create_cq(context, 2 * DEPTH, NULL, e->channel, 0), "make a completion queue");
  struct ibv_qp_init_attr made = {
      .send_cq = e->cq,
      .recv_cq = e->cq,
      .cap = {.max_send_wr = DEPTH,
              .max_recv_wr = DEPTH,
              .max_send_sge = 1,
              .max_recv_sge = 1,
              .max_inline_data = ANSWER},
      .qp_type = IBV_QPT_RC,
  };
  e->qp = check(ibv_create_qp(pd, &made), "make a queue pair");
  struct ibv_qp_attr init = {
      .qp_state = IBV_QPS_INIT,
      .port_num = e->card.gid.port_num,
      .qp_access_flags = IBV_ACCESS_REMOTE_WRITE,
  };
  check0(ibv_modify_qp(e->qp, &init, IBV_QP_STATE | IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_ACCESS_FLAGS),
         "prepare a queue pair");
  for (int i = 0; i < DEPTH; i++) post_receive(e);

  struct hello mine = {
      .gid = e->card.gid.gid,
      .ring = (uintptr_t)e->ring,
      .key = e->ring_mr->rkey,
      .pair = e->qp->qp_num,
      .mtu = port.active_mtu,
      .bytes = options.bytes,
      .records = unmeasured() + options.records,
  };
  struct hello theirs;
  exchange(peer, &mine, &theirs);
  struct ibv_qp_attr receive = {
      .qp_state = IBV_QPS_RTR,
      .path_mtu = mine.mtu < theirs.mtu ? mine.mtu : theirs.mtu,
      .dest_qp_num = theirs.pair,
      .ah_attr = {.grh = {.dgid = theirs.gid, .sgid_index = e->card.gid.gid_index, .hop_limit = 64},
                  .is_global = 1,
                  .port_num = e->card.gid.port_num},
  };
  check0(ibv_modify_qp(e->qp, &receive,
                       IBV_QP_STATE | IBV_QP_AV | IBV_QP_PATH_MTU | IBV_QP_DEST_QPN | IBV_QP_RQ_PSN |
                           IBV_QP_MAX_DEST_RD_ATOMIC | IBV_QP_MIN_RNR_TIMER),
         "connect a queue pair");
  struct ibv_qp_attr send = {.qp_state = IBV_QPS_RTS, .timeout = 15, .retry_cnt = 7};
  check0(ibv_modify_qp(e->qp, &send,
                       IBV_QP_STATE | IBV_QP_TIMEOUT | IBV_QP_RETRY_CNT | IBV_QP_RNR_RETRY | IBV_QP_SQ_PSN |
                           IBV_QP_MAX_QP_RD_ATOMIC),
         "connect a queue pair");
  exchange(peer, &mine, &theirs); /* both are connected */
  watch(peer);
  return theirs;
}

/* next waits for a completion: it polls for a while, then it sleeps. */
static struct ibv_wc next(struct end *e) {
  struct ibv_wc wc;
  double until = options.spin > 0 ? now() + options.spin : 0;
  for (bool armed = false;;) {
    int n = ibv_poll_cq(e->cq, 1, &wc);
    if (n < 0) fail("poll");
    if (n > 0) break;
    if (until > 0 && now() < until) continue;
    if (armed) {
      struct ibv_cq *cq;
      void *context;
      check0(ibv_get_cq_event(e->channel, &cq, &context), "wait for a completion");
      ibv_ack_cq_events(cq, 1);
      armed = false;
    } else {
      check0(ibv_req_notify_cq(e->cq, 0), "ask for an event");
      armed = true;
    }
  }
  if (wc.status != IBV_WC_SUCCESS) {
    fprintf(stderr, "verbs_baseline: a request failed: %s\n", ibv_wc_status_str(wc.status));
    exit(1);
  }
  return wc;
}

/* place returns that of a record in the ring. */
static uint64_t place(uint32_t record, uint32_t bytes) { return (uint64_t)record % (RING / bytes) * bytes; }

/* ---- the server */

static void clwb(char *p) { __asm__ volatile("clwb %0" : "+m"(*p)); }
static void clflushopt(char *p) { __asm__ volatile("clflushopt %0" : "+m"(*p)); }
static void clflush(char *p) { _mm_clflush(p); }

static void (*flush_line(void))(char *) {
  unsigned int a, b = 0, c, d;
  __get_cpuid_count(7, 0, &a, &b, &c, &d);
  return b >> 24 & 1 ? clwb : b >> 23 & 1 ? clflushopt : clflush;
}

static void serve(int peer) {
  struct end e;
  struct hello client = open_end(&e, peer, options.memory);
  void (*flush)(char *) = flush_line();
  for (uint32_t i = 0; i < client.records;) {
    struct ibv_wc wc = next(&e);
    if (wc.opcode != IBV_WC_RECV_RDMA_WITH_IMM) continue; /* an answer has left */
    char *record = e.ring + place(i++, client.bytes), *end = record + (uint64_t)ntohl(wc.imm_data) * LINE;
    for (char *line = record; line < end; line += LINE) flush(line);
    _mm_sfence();
    post_receive(&e);
    uint64_t durable = (uint64_t)i * client.bytes;
    struct ibv_sge sge = {.addr = (uintptr_t)&durable, .length = ANSWER};
    struct ibv_send_wr wr = {.sg_list = &sge, .num_sge = 1, .opcode = IBV_WR_SEND, .send_flags = IBV_SEND_INLINE}, *bad;
    if (i == client.records) signal(SIGIO, SIG_IGN); /* now it may leave */
    if (i % (DEPTH / 2) == 0) wr.send_flags |= IBV_SEND_SIGNALED; /* gives back the room of all before */
    check0(ibv_post_send(e.qp, &wr, &bad), "answer");
  }
  char none;
  if (read(peer, &none, 1) < 0) fail("wait for the client's end"); /* it has the last answer */
}

/* ---- the client */

static int ascending(const void *a, const void *b) {
  double x = *(const double *)a, y = *(const double *)b;
  return (x > y) - (x < y);
}

static void append(struct end *e, const struct hello *server, uint32_t record) {
  uint64_t offset = place(record, options.bytes);
  memcpy(e->ring + offset, &record, sizeof record);
  struct ibv_sge sge = {.addr = (uintptr_t)e->ring + offset, .length = options.bytes, .lkey = e->ring_mr->lkey};
  struct ibv_send_wr wr = {
      .sg_list = &sge,
      .num_sge = 1,
      .opcode = IBV_WR_RDMA_WRITE_WITH_IMM,
      .send_flags = IBV_SEND_SIGNALED,
      .imm_data = htonl(options.bytes / LINE),
      .wr.rdma = {.remote_addr = server->ring + offset, .rkey = server->key},
  };
  struct ibv_send_wr *bad;
  check0(ibv_post_send(e->qp, &wr, &bad), "post a write");
  for (int missing = 2; missing > 0; missing--) /* the answer, and the card's own word that it is done */
    if (next(e).opcode == IBV_WC_RECV) post_receive(e);
  uint64_t durable;
  memcpy(&durable, e->answer, sizeof durable);
  if (durable != (record + 1ull) * options.bytes) {
    fprintf(stderr, "verbs_baseline: the answer to record %u is %llu\n", record, (unsigned long long)durable);
    exit(1);
  }
}

static void measure(int peer) {
  struct end e;
  struct hello server = open_end(&e, peer, NULL);
  uint32_t n = options.records;
  double *took = check(calloc(n, sizeof *took), "take memory");
  for (uint32_t i = 0; i < unmeasured(); i++) append(&e, &server, i);
  for (uint32_t i = 0; i < n; i++) {
    double begin = now();
    append(&e, &server, unmeasured() + i);
    took[i] = now() - begin;
  }
  qsort(took, n, sizeof *took, ascending);
  printf("lane %u p50 %.0f p99 %.0f\n", options.bytes, took[n / 2], took[(uint64_t)n * 99 / 100]);
}

/* ---- both */

static int listen_tcp(const struct sockaddr_in *at) {
  int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  if (fd < 0) fail("make a socket");
  check0(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "prepare a socket");
  check0(bind(fd, (const struct sockaddr *)at, sizeof *at), inet_ntoa(at->sin_addr));
  check0(listen(fd, 1), "listen");
  return fd;
}

static int accept_tcp(int listener) {
  int fd = accept(listener, NULL, NULL);
  if (fd < 0) fail("accept a connection");
  return fd;
}

static int dial_tcp(const struct sockaddr_in *at) {
  int fd = socket(AF_INET, SOCK_STREAM, 0);
  if (fd < 0) fail("make a socket");
  check0(connect(fd, (const struct sockaddr *)at, sizeof *at), inet_ntoa(at->sin_addr));
  return fd;
}

static bool parse(int argc, char **argv) {
  for (int o; (o = getopt(argc, argv, "a:scb:n:m:p:w:")) != -1;) {
    if (o == 'a' && !inet_aton(optarg, &options.address)) return false;
    if (o == 's') options.server = true;
    if (o == 'c') options.client = true;
    if (o == 'b') options.bytes = (uint32_t)strtoul(optarg, NULL, 10);
    if (o == 'n') options.records = (uint32_t)strtoul(optarg, NULL, 10);
    if (o == 'm') options.memory = optarg;
    if (o == 'p') options.port = (uint16_t)strtoul(optarg, NULL, 10);
    if (o == 'w') options.spin = strtod(optarg, NULL) * 1000;
    if (o == '?') return false;
  }
  return optind == argc && options.bytes && options.bytes % LINE == 0 && options.bytes <= RING && options.records;
}

int main(int argc, char **argv) {
  if (!parse(argc, argv)) {
    fprintf(stderr,
            "usage: verbs_baseline [-a ADDRESS] [-s | -c] [-b BYTES] [-n RECORDS] [-m FILE] [-p PORT]"
            " [-w MICROSECONDS]\nBYTES are a multiple of %d, and %d at most\n",
            LINE, RING);
    return 2;
  }
  if (!options.address.s_addr) options.address = first_address();
  struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(options.port), .sin_addr = options.address};
  if (options.client && !options.server) {
    measure(dial_tcp(&at));
    return 0;
  }
  int listener = listen_tcp(&at), status = 0;
  if (options.server && !options.client) {
    serve(accept_tcp(listener));
    return 0;
  }
  pid_t server = fork();
  if (server < 0) fail("start the server");
  if (!server) {
    serve(accept_tcp(listener));
    return 0;
  }
  int peer = dial_tcp(&at);
  measure(peer);
  close(peer);
  waitpid(server, &status, 0);
  return status != 0;
}
