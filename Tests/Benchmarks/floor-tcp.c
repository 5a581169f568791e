/* floor-tcp: tiny reference forwarders, to know what a TCP Redis proxy costs at the least on this machine.
 * usage: floor-tcp MODE LISTEN_PORT UPSTREAM_PORT
 *   rw      epoll, 1 upstream connection per client, read() then write(), 64 KB shared buffer, no parse
 *   splice  the same with splice() through one pipe
 *   levent  the rw relay on libevent's raw event API (EV_READ|EV_PERSIST)
 *   bev     two bufferevents per client (libevent's comfortable way)
 *   mux     epoll; all clients share ONE upstream connection; RESP is parsed only for boundaries;
 *           one write() upstream per loop turn, one write() per client per upstream read
 *   lmux    the same mux on libevent's raw event API (events flushed by a loop-turn hook)
 * Benchmark code: no auth, no pub/sub, no MULTI isolation, errors close the client. 127.0.0.1 only. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <event2/listener.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <poll.h>
#include <unistd.h>

#define MAXFD 65536
#define BUFSZ 65536
static int up_port;
static char shared[BUFSZ];

static int tcp_listen(int port) {
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
	if (bind(fd, (void *)&a, sizeof a) || listen(fd, 4096)) { perror("listen"); exit(1); }
	return fd;
}
static int tcp_connect(void) { /* loopback: a blocking connect answers at once */
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), one = 1;
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(up_port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	if (fd < 0) return -1;
	if (connect(fd, (void *)&a, sizeof a)) { close(fd); return -1; }
	fcntl(fd, F_SETFL, O_NONBLOCK);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	return fd;
}
static int do_accept(int lfd) {
	int one = 1, fd = accept4(lfd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd >= 0) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	return fd;
}

/* ---------- rw / splice on epoll ---------- */
struct half { char *pend; size_t off, len; };           /* bytes not yet written TO this fd */
static int peer_of[MAXFD];                               /* 0: none; -1: listener */
static struct half half[MAXFD];
static int ep, pipefd[2];
static void ep_mod(int fd, uint32_t ev) { struct epoll_event e = {.events = ev, .data.fd = fd}; epoll_ctl(ep, EPOLL_CTL_MOD, fd, &e); }
static void ep_add(int fd, uint32_t ev) { struct epoll_event e = {.events = ev, .data.fd = fd}; epoll_ctl(ep, EPOLL_CTL_ADD, fd, &e); }
static void pair_close(int fd) {
	int p = peer_of[fd];
	int both[2] = {fd, p};
	for (int i = 0; i < 2; i++) if (both[i] > 0) {
		free(half[both[i]].pend); memset(&half[both[i]], 0, sizeof half[0]); peer_of[both[i]] = 0; close(both[i]);
	}
}
static void relay_epoll(int lfd, int use_splice) {
	struct epoll_event ev[512];
	ep = epoll_create1(0);
	if (use_splice) { if (pipe2(pipefd, O_NONBLOCK)) exit(1); fcntl(pipefd[1], F_SETPIPE_SZ, 1 << 20); }
	peer_of[lfd] = -1; ep_add(lfd, EPOLLIN);
	for (;;) {
		int n = epoll_wait(ep, ev, 512, -1);
		for (int i = 0; i < n; i++) {
			int fd = ev[i].data.fd, p = peer_of[fd];
			if (p == -1) {
				int c;
				while ((c = do_accept(lfd)) >= 0) {
					int u = tcp_connect();
					if (u < 0 || u >= MAXFD) { close(c); if (u >= 0) close(u); continue; }
					peer_of[c] = u; peer_of[u] = c; ep_add(c, EPOLLIN); ep_add(u, EPOLLIN);
				}
				continue;
			}
			if (p == 0) continue;
			if (ev[i].events & EPOLLOUT) {
				struct half *h = &half[fd];
				ssize_t w = write(fd, h->pend + h->off, h->len - h->off);
				if (w > 0) h->off += w;
				if (w < 0 && errno != EAGAIN) { pair_close(fd); continue; }
				if (h->off == h->len) { free(h->pend); memset(h, 0, sizeof *h); ep_mod(fd, EPOLLIN); ep_mod(p, EPOLLIN); }
				continue;
			}
			if (use_splice) {
				ssize_t r = splice(fd, NULL, pipefd[1], NULL, 1 << 20, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
				if (r <= 0) { if (r < 0 && errno == EAGAIN) continue; pair_close(fd); continue; }
				while (r > 0) {
					ssize_t w = splice(pipefd[0], NULL, p, NULL, r, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
					if (w > 0) { r -= w; continue; }
					if (w < 0 && errno == EAGAIN) { struct pollfd pf = {p, POLLOUT, 0}; poll(&pf, 1, 100); continue; }
					while (r > 0) { ssize_t d = read(pipefd[0], shared, sizeof shared); if (d <= 0) break; r -= d; }
					pair_close(fd); break;
				}
				continue;
			}
			ssize_t r = read(fd, shared, BUFSZ);
			if (r <= 0) { if (r < 0 && errno == EAGAIN) continue; pair_close(fd); continue; }
			ssize_t w = write(p, shared, r);
			if (w == r) continue;
			if (w < 0) { if (errno != EAGAIN) { pair_close(fd); continue; } w = 0; }
			struct half *h = &half[p];
			h->len = r - w; h->off = 0; h->pend = malloc(h->len); memcpy(h->pend, shared + w, h->len);
			ep_mod(fd, 0); ep_mod(p, EPOLLOUT);
		}
	}
}

/* ---------- rw on libevent raw events ---------- */
struct lconn { struct event ev, wev; int fd; struct lconn *peer; char *pend; size_t off, len; };
static struct event_base *base;
static void lclose(struct lconn *c) {
	struct lconn *b[2] = {c, c->peer};
	for (int i = 0; i < 2; i++) { event_del(&b[i]->ev); event_del(&b[i]->wev); close(b[i]->fd); free(b[i]->pend); }
	struct lconn *p = c->peer; free(c); free(p);
}
static void lwrite(evutil_socket_t fd, short what, void *arg) {
	struct lconn *c = arg; (void)what;
	ssize_t w = write(fd, c->pend + c->off, c->len - c->off);
	if (w > 0) c->off += w;
	if (w < 0 && errno != EAGAIN) { lclose(c); return; }
	if (c->off == c->len) { free(c->pend); c->pend = NULL; c->off = c->len = 0; event_add(&c->peer->ev, NULL); }
	else event_add(&c->wev, NULL);
}
static void lread(evutil_socket_t fd, short what, void *arg) {
	struct lconn *c = arg; (void)what;
	ssize_t r = read(fd, shared, BUFSZ);
	if (r <= 0) { if (r < 0 && errno == EAGAIN) return; lclose(c); return; }
	ssize_t w = write(c->peer->fd, shared, r);
	if (w == r) return;
	if (w < 0) { if (errno != EAGAIN) { lclose(c); return; } w = 0; }
	struct lconn *p = c->peer;
	p->len = r - w; p->off = 0; p->pend = malloc(p->len); memcpy(p->pend, shared + w, p->len);
	event_del(&c->ev); event_add(&p->wev, NULL);
}
static void laccept(evutil_socket_t lfd, short what, void *arg) {
	int c; (void)what; (void)arg;
	while ((c = do_accept(lfd)) >= 0) {
		int u = tcp_connect();
		if (u < 0) { close(c); continue; }
		struct lconn *a = calloc(1, sizeof *a), *b = calloc(1, sizeof *b);
		a->fd = c; b->fd = u; a->peer = b; b->peer = a;
		for (int i = 0; i < 2; i++) {
			struct lconn *x = i ? b : a;
			event_assign(&x->ev, base, x->fd, EV_READ | EV_PERSIST, lread, x);
			event_assign(&x->wev, base, x->fd, EV_WRITE, lwrite, x);
			event_add(&x->ev, NULL);
		}
	}
}
/* ---------- bufferevent pair ---------- */
static void bread(struct bufferevent *b, void *arg) { bufferevent_write_buffer((struct bufferevent *)arg, bufferevent_get_input(b)); }
static void bevent(struct bufferevent *b, short what, void *arg) {
	if (what & (BEV_EVENT_EOF | BEV_EVENT_ERROR)) {
		struct bufferevent *p = arg; bufferevent_free(b); bufferevent_free(p);
	}
}
static void baccept(struct evconnlistener *l, evutil_socket_t c, struct sockaddr *sa, int len, void *arg) {
	int one = 1, u = tcp_connect(); (void)l; (void)sa; (void)len; (void)arg;
	if (u < 0) { close(c); return; }
	setsockopt(c, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	struct bufferevent *a = bufferevent_socket_new(base, c, BEV_OPT_CLOSE_ON_FREE), *b = bufferevent_socket_new(base, u, BEV_OPT_CLOSE_ON_FREE);
	bufferevent_setcb(a, bread, NULL, bevent, b); bufferevent_setcb(b, bread, NULL, bevent, a);
	bufferevent_enable(a, EV_READ | EV_WRITE); bufferevent_enable(b, EV_READ | EV_WRITE);
}

/* ---------- mux ---------- */
struct mc { int fd; int dead; unsigned pending; char *in; size_t in_len, in_cap; char *out; size_t out_len, out_cap; struct event ev; };
static struct mc *mcs[MAXFD];
static int ufd;
static char *ub; static size_t ub_len, ub_cap;        /* upstream in */
static char *uo; static size_t uo_len, uo_cap, uo_off; /* upstream out */
static struct mc **fifo; static size_t fifo_mask, fifo_h, fifo_t;
static int u_want_out;
static void fifo_push(struct mc *c) {
	if (fifo_t - fifo_h > fifo_mask) {
		size_t n = fifo_mask + 1; struct mc **f = malloc(2 * n * sizeof *f);
		for (size_t i = 0; i < n; i++) f[i] = fifo[(fifo_h + i) & fifo_mask];
		free(fifo); fifo = f; fifo_h = 0; fifo_t = n; fifo_mask = 2 * n - 1;
	}
	fifo[fifo_t++ & fifo_mask] = c; c->pending++;
}
/* end of one RESP value at p (request or reply); NULL: not complete */
static char *resp_end(char *p, char *e) {
	long todo = 1;
	while (todo > 0) {
		if (e - p < 4) return NULL;
		char t = *p, *q = p + 1;
		if (t == '$' || t == '*') {
			long n = 0; int neg = 0;
			if (*q == '-') { neg = 1; q++; }
			while (q < e && *q >= '0' && *q <= '9') n = n * 10 + (*q++ - '0');
			if (e - q < 2) return NULL;
			q += 2; todo--;
			if (!neg) { if (t == '*') todo += n; else { if (e - q < n + 2) return NULL; q += n + 2; } }
		} else {
			q = memchr(q, '\n', e - q); if (!q) return NULL; q++; todo--;
		}
		p = q;
	}
	return p;
}
static void mux_free(struct mc *c) { if (c->dead && !c->pending) { free(c->in); free(c->out); free(c); } }
static void mux_close(struct mc *c) { if (c->dead) return; if (base) event_del(&c->ev); mcs[c->fd] = NULL; close(c->fd); c->dead = 1; }
static void mux_send(struct mc *c, const char *p, size_t n) {
	if (c->dead) return;
	ssize_t w = 0;
	if (!c->out_len) { w = write(c->fd, p, n); if (w < 0) { if (errno != EAGAIN) { mux_close(c); return; } w = 0; } }
	if ((size_t)w == n) return;
	/* benchmark code: a client that does not read is fed by blocking polls */
	p += w; n -= w;
	while (n) { struct pollfd pf = {c->fd, POLLOUT, 0}; if (poll(&pf, 1, 1000) <= 0) { mux_close(c); return; }
		w = write(c->fd, p, n); if (w < 0) { if (errno == EAGAIN) continue; mux_close(c); return; } p += w; n -= w; }
}
static void uo_append(const char *p, size_t n) {
	if (uo_len + n > uo_cap) { uo_cap = (uo_len + n) * 2; uo = realloc(uo, uo_cap); }
	memcpy(uo + uo_len, p, n); uo_len += n;
}
static void mux_flush(void) {
	if (uo_len == uo_off) return;
	ssize_t w = write(ufd, uo + uo_off, uo_len - uo_off);
	if (w < 0) { if (errno != EAGAIN) exit(2); w = 0; }
	uo_off += w;
	if (uo_off == uo_len) uo_off = uo_len = 0; else u_want_out = 1;
}
static void mux_client(struct mc *c) {
	char *p, *e; int own = 0;
	if (c->in_len) {
		if (c->in_cap < c->in_len + BUFSZ) { c->in_cap = c->in_len * 2 + BUFSZ; c->in = realloc(c->in, c->in_cap); }
		ssize_t r = read(c->fd, c->in + c->in_len, c->in_cap - c->in_len);
		if (r <= 0) { if (r < 0 && errno == EAGAIN) return; mux_close(c); mux_free(c); return; }
		c->in_len += r; p = c->in; e = p + c->in_len; own = 1;
	} else {
		ssize_t r = read(c->fd, shared, BUFSZ);
		if (r <= 0) { if (r < 0 && errno == EAGAIN) return; mux_close(c); mux_free(c); return; }
		p = shared; e = p + r;
	}
	char *s = p, *q;
	while (p < e && (q = resp_end(p, e))) { fifo_push(c); p = q; }
	if (p > s) uo_append(s, p - s);
	size_t rest = e - p;
	if (own) { memmove(c->in, p, rest); c->in_len = rest; if (!rest) { free(c->in); c->in = NULL; c->in_cap = 0; } }
	else if (rest) { c->in_cap = rest + BUFSZ; c->in = malloc(c->in_cap); memcpy(c->in, p, rest); c->in_len = rest; }
}
static void mux_upstream(void) {
	if (ub_cap - ub_len < BUFSZ) { ub_cap = ub_cap * 2 + BUFSZ; ub = realloc(ub, ub_cap); }
	ssize_t r = read(ufd, ub + ub_len, ub_cap - ub_len);
	if (r <= 0) { if (r < 0 && errno == EAGAIN) return; fprintf(stderr, "upstream closed\n"); exit(2); }
	ub_len += r;
	char *p = ub, *e = ub + ub_len, *q, *s = p; struct mc *cur = NULL;
	while (p < e && (q = resp_end(p, e))) {
		struct mc *c = fifo[fifo_h++ & fifo_mask]; c->pending--;
		if (c != cur) { if (cur) { mux_send(cur, s, p - s); mux_free(cur); } cur = c; s = p; }
		p = q;
	}
	if (cur) { mux_send(cur, s, p - s); mux_free(cur); }
	ub_len = e - p; if (ub_len) memmove(ub, p, ub_len);
}
static struct mc *mux_new(int fd) { struct mc *c = calloc(1, sizeof *c); c->fd = fd; mcs[fd] = c; return c; }
static void mux_init(void) { fifo_mask = 4095; fifo = malloc(4096 * sizeof *fifo); ufd = tcp_connect(); if (ufd < 0) { perror("upstream"); exit(1); } }
static void mux_epoll(int lfd) {
	struct epoll_event ev[512];
	mux_init(); ep = epoll_create1(0); ep_add(lfd, EPOLLIN); ep_add(ufd, EPOLLIN);
	for (;;) {
		int n = epoll_wait(ep, ev, 512, -1);
		for (int i = 0; i < n; i++) {
			int fd = ev[i].data.fd;
			if (fd == lfd) { int c; while ((c = do_accept(lfd)) >= 0) { mux_new(c); ep_add(c, EPOLLIN); } }
			else if (fd == ufd) { if (ev[i].events & EPOLLOUT) { u_want_out = 0; ep_mod(ufd, EPOLLIN); } if (ev[i].events & EPOLLIN) mux_upstream(); }
			else if (mcs[fd]) mux_client(mcs[fd]);
		}
		mux_flush();
		if (u_want_out) ep_mod(ufd, EPOLLIN | EPOLLOUT);
	}
}
static struct event lmu, lmw;
static void lm_client(evutil_socket_t fd, short w, void *a) { (void)w; (void)a; if (mcs[fd]) mux_client(mcs[fd]); }
static void lm_up(evutil_socket_t fd, short w, void *a) { (void)fd; (void)w; (void)a; mux_upstream(); }
static void lm_out(evutil_socket_t fd, short w, void *a) { (void)fd; (void)w; (void)a; u_want_out = 0; }
static void lm_accept(evutil_socket_t lfd, short w, void *a) {
	int c; (void)w; (void)a;
	while ((c = do_accept(lfd)) >= 0) { struct mc *m = mux_new(c); event_assign(&m->ev, base, c, EV_READ | EV_PERSIST, lm_client, m); event_add(&m->ev, NULL); }
}

int main(int argc, char **argv) {
	if (argc != 4) { fprintf(stderr, "usage: %s MODE LISTEN_PORT UPSTREAM_PORT\n", argv[0]); return 2; }
	const char *m = argv[1]; int lfd = tcp_listen(atoi(argv[2])); up_port = atoi(argv[3]);
	signal(SIGPIPE, SIG_IGN);
	if (!strcmp(m, "rw")) relay_epoll(lfd, 0);
	if (!strcmp(m, "splice")) relay_epoll(lfd, 1);
	if (!strcmp(m, "mux")) mux_epoll(lfd);
	struct event_config *cfg = event_config_new();
	event_config_set_flag(cfg, EVENT_BASE_FLAG_NOLOCK); event_config_set_flag(cfg, EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST);
	event_config_set_flag(cfg, EVENT_BASE_FLAG_NO_CACHE_TIME);
	base = event_base_new_with_config(cfg);
	struct event lev;
	if (!strcmp(m, "levent")) { event_assign(&lev, base, lfd, EV_READ | EV_PERSIST, laccept, NULL); event_add(&lev, NULL); event_base_dispatch(base); }
	if (!strcmp(m, "bev")) { evconnlistener_new(base, baccept, NULL, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_REUSEABLE, 4096, lfd); event_base_dispatch(base); }
	if (!strcmp(m, "lmux")) {
		mux_init();
		event_assign(&lev, base, lfd, EV_READ | EV_PERSIST, lm_accept, NULL); event_add(&lev, NULL);
		event_assign(&lmu, base, ufd, EV_READ | EV_PERSIST, lm_up, NULL); event_add(&lmu, NULL);
		event_assign(&lmw, base, ufd, EV_WRITE, lm_out, NULL);
		for (;;) { event_base_loop(base, EVLOOP_ONCE); mux_flush(); if (u_want_out) event_add(&lmw, NULL); }
	}
	fprintf(stderr, "unknown mode %s\n", m);
	return 2;
}
