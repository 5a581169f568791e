/* floor-http: tiny reference HTTP servers, to know what an HTTP request costs at the least on this machine.
 * usage: floor-http MODE LISTEN_PORT REDIS_PORT
 *   evhttp   libevent's evhttp, answers a fixed JSON body (no Redis)
 *   bev      raw bufferevent + a look for the blank line, fixed answer (no Redis)
 *   raw      raw event API, read()/write(), fixed answer (no Redis)
 *   gw       raw event API; GET /CMD/arg...[.raw], PUT/POST -> RESP on ONE shared Redis connection, written
 *            once per loop turn; JSON/raw answer; GET /SUBSCRIBE/ch streams from ONE shared subscription
 * Benchmark code: no ACL, no limits, minimal JSON (escapes only '"' and '\\'). 127.0.0.1 only. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

static struct event_base *base;
static int up_port;
#define BUFSZ 65536
static char shared[BUFSZ];
#define BODY "{\"GET\":\"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx\"}"
static const char FIXED[] = "HTTP/1.1 200 OK\r\nServer: floor\r\nContent-Type: application/json\r\nContent-Length: 74\r\n\r\n" BODY;

static int tcp_listen(int port) {
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
	if (bind(fd, (void *)&a, sizeof a) || listen(fd, 4096)) { perror("listen"); exit(1); }
	return fd;
}
static int tcp_connect(void) {
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), one = 1;
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(up_port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	if (connect(fd, (void *)&a, sizeof a)) { perror("connect"); exit(1); }
	fcntl(fd, F_SETFL, O_NONBLOCK);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	return fd;
}
/* ---- evhttp ---- */
static void ev_cb(struct evhttp_request *r, void *a) {
	(void)a; struct evbuffer *b = evbuffer_new();
	evhttp_add_header(evhttp_request_get_output_headers(r), "Content-Type", "application/json");
	evbuffer_add(b, BODY, sizeof BODY - 1);
	evhttp_send_reply(r, 200, "OK", b); evbuffer_free(b);
}
/* ---- bufferevent ---- */
static void b_read(struct bufferevent *b, void *a) {
	(void)a; struct evbuffer *in = bufferevent_get_input(b);
	for (;;) {
		struct evbuffer_ptr p = evbuffer_search(in, "\r\n\r\n", 4, NULL);
		if (p.pos < 0) return;
		evbuffer_drain(in, p.pos + 4);
		bufferevent_write(b, FIXED, sizeof FIXED - 1);
	}
}
static void b_ev(struct bufferevent *b, short w, void *a) { (void)a; if (w & (BEV_EVENT_EOF | BEV_EVENT_ERROR)) bufferevent_free(b); }
static void b_acc(struct evconnlistener *l, evutil_socket_t fd, struct sockaddr *sa, int n, void *arg) {
	int one = 1; (void)l; (void)sa; (void)n; (void)arg;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	struct bufferevent *b = bufferevent_socket_new(base, fd, BEV_OPT_CLOSE_ON_FREE);
	bufferevent_setcb(b, b_read, NULL, b_ev, NULL); bufferevent_enable(b, EV_READ | EV_WRITE);
}

/* ---- raw and gw ---- */
struct req { struct hc *c; struct req *next; short raw, sub, done; char cmd[24]; char *out; size_t len; };
struct hc { struct event ev; int fd, dead, refs, subbed; char *in; size_t in_len, in_cap; struct req *first, *last; struct hc *snext, *sprev; };
static int fixed_only, ufd;
static char *ub, *uo; static size_t ub_len, ub_cap, uo_len, uo_cap, uo_off;
static struct req **fifo; static size_t fifo_mask, fifo_h, fifo_t;
static struct event eu, ew, es; static int u_want_out;
static struct hc *subs; static int sfd; static char *sb; static size_t sb_len, sb_cap;

static void uo_need(size_t n) { if (uo_len + n > uo_cap) { uo_cap = (uo_len + n) * 2; uo = realloc(uo, uo_cap); } }
static size_t put_num(char *p, size_t v) { char t[24]; int n = 0; do t[n++] = '0' + v % 10; while (v /= 10); for (int i = 0; i < n; i++) p[i] = t[n - 1 - i]; return n; }
static void bulk(const char *s, size_t n) {
	uo_need(n + 32); uo[uo_len++] = '$'; uo_len += put_num(uo + uo_len, n); memcpy(uo + uo_len, "\r\n", 2); uo_len += 2;
	memcpy(uo + uo_len, s, n); uo_len += n; memcpy(uo + uo_len, "\r\n", 2); uo_len += 2;
}
static void hc_unref(struct hc *c) { if (c->dead && !c->refs) { free(c->in); free(c); } }
static void hc_close(struct hc *c) {
	if (c->dead) return;
	event_del(&c->ev); close(c->fd); c->dead = 1;
	if (c->subbed) { if (c->sprev) c->sprev->snext = c->snext; else subs = c->snext; if (c->snext) c->snext->sprev = c->sprev; }
}
static void hc_write(struct hc *c, const char *p, size_t n) {
	while (n && !c->dead) {
		ssize_t w = write(c->fd, p, n);
		if (w < 0) { if (errno == EAGAIN) { struct pollfd pf = {c->fd, POLLOUT, 0}; if (poll(&pf, 1, 1000) <= 0) hc_close(c); continue; } hc_close(c); return; }
		p += w; n -= w;
	}
}
static void fifo_push(struct req *r) {
	if (fifo_t - fifo_h > fifo_mask) {
		size_t n = fifo_mask + 1; struct req **f = malloc(2 * n * sizeof *f);
		for (size_t i = 0; i < n; i++) f[i] = fifo[(fifo_h + i) & fifo_mask];
		free(fifo); fifo = f; fifo_h = 0; fifo_t = n; fifo_mask = 2 * n - 1;
	}
	fifo[fifo_t++ & fifo_mask] = r;
}
static struct req *freelist;
/* one command: path "/CMD/a/b" (len pn) and an optional body as last argument */
static void gw_cmd(struct hc *c, char *p, size_t pn, char *body, size_t bn, int hasbody) {
	char *arg[64]; size_t len[64]; int n = 0; char *e = p + pn;
	struct req *r = freelist; if (r) freelist = r->next; else r = malloc(sizeof *r);
	r->c = c; r->next = NULL; r->raw = r->sub = r->done = 0; r->out = NULL;
	if (pn > 4 && !memcmp(e - 4, ".raw", 4)) { r->raw = 1; e -= 4; }
	for (p++; p <= e && n < 63;) { char *q = memchr(p, '/', e - p); if (!q) q = e; arg[n] = p; len[n++] = q - p; p = q + 1; }
	if (hasbody) { arg[n] = body; len[n++] = bn; }
	size_t cl = len[0] < 23 ? len[0] : 23; memcpy(r->cmd, arg[0], cl); r->cmd[cl] = 0;
	if (n == 2 && !strcasecmp(r->cmd, "SUBSCRIBE")) {
		static const char H[] = "HTTP/1.1 200 OK\r\nServer: floor\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n";
		if (sfd <= 0) { extern void sub_start(const char *, size_t); sub_start(arg[1], len[1]); }
		char t[256]; int k = snprintf(t, sizeof t, "{\"SUBSCRIBE\":[\"subscribe\",\"%.*s\",1]}", (int)len[1], arg[1]);
		char o[512]; int m = snprintf(o, sizeof o, "%s%x\r\n%s\r\n", H, k, t);
		c->subbed = 1; c->sprev = NULL; c->snext = subs; if (subs) subs->sprev = c; subs = c;
		hc_write(c, o, m); r->next = freelist; freelist = r; return;
	}
	uo_need(32); uo[uo_len++] = '*'; uo_len += put_num(uo + uo_len, n); memcpy(uo + uo_len, "\r\n", 2); uo_len += 2;
	for (int i = 0; i < n; i++) bulk(arg[i], len[i]);
	c->refs++; fifo_push(r);
}
static void h_client(evutil_socket_t fd, short w, void *a) {
	struct hc *c = a; char *p, *e; int own = 0; (void)w;
	if (c->in_len) {
		if (c->in_cap < c->in_len + BUFSZ) { c->in_cap = c->in_len * 2 + BUFSZ; c->in = realloc(c->in, c->in_cap); }
		ssize_t r = read(fd, c->in + c->in_len, c->in_cap - c->in_len);
		if (r <= 0) { if (r < 0 && errno == EAGAIN) return; hc_close(c); hc_unref(c); return; }
		c->in_len += r; p = c->in; e = p + c->in_len; own = 1;
	} else {
		ssize_t r = read(fd, shared, BUFSZ);
		if (r <= 0) { if (r < 0 && errno == EAGAIN) return; hc_close(c); hc_unref(c); return; }
		p = shared; e = p + r;
	}
	char obuf[16384]; size_t on = 0;
	while (p < e) {
		char *h = memmem(p, e - p, "\r\n\r\n", 4); if (!h) break;
		char *next = h + 4;
		if (fixed_only) { if (on + sizeof FIXED > sizeof obuf) { hc_write(c, obuf, on); on = 0; } memcpy(obuf + on, FIXED, sizeof FIXED - 1); on += sizeof FIXED - 1; p = next; continue; }
		char *u = memchr(p, ' ', h - p); if (!u) { hc_close(c); break; }
		char *ue = memchr(u + 1, ' ', h - u - 1); if (!ue) { hc_close(c); break; }
		size_t bl = 0; int has = 0;
		if (*p == 'P') { /* PUT / POST */
			char *cl = p; has = 1;
			while ((cl = memchr(cl, '\n', h - cl))) { cl++; if (h - cl > 15 && !strncasecmp(cl, "Content-Length:", 15)) { bl = atol(cl + 15); break; } }
			if ((size_t)(e - next) < bl) break;
		}
		if (has && p[1] == 'O') { /* POST: the body is CMD/arg/arg, one byte before it is ours to overwrite */
			next[-1] = '/'; gw_cmd(c, next - 1, bl + 1, NULL, 0, 0);
		} else gw_cmd(c, u + 1, ue - u - 1, next, bl, has && bl);
		p = next + bl;
	}
	if (on) hc_write(c, obuf, on);
	if (c->dead) { hc_unref(c); return; }
	size_t rest = e - p;
	if (own) { memmove(c->in, p, rest); c->in_len = rest; if (!rest) { free(c->in); c->in = NULL; c->in_cap = 0; } }
	else if (rest) { c->in_cap = rest + BUFSZ; c->in = malloc(c->in_cap); memcpy(c->in, p, rest); c->in_len = rest; }
}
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
		} else { q = memchr(q, '\n', e - q); if (!q) return NULL; q++; todo--; }
		p = q;
	}
	return p;
}
static size_t esc(char *o, const char *s, size_t n) { size_t k = 0; for (size_t i = 0; i < n; i++) { if (s[i] == '"' || s[i] == '\\') o[k++] = '\\'; o[k++] = s[i]; } return k; }
static char *ob; static size_t ob_cap, ob_len;
static void ob_need(size_t n) { if (ob_len + n > ob_cap) { ob_cap = (ob_len + n) * 2; ob = realloc(ob, ob_cap); } }
static void answer(struct req *r, char *p, char *q) { /* append the HTTP answer to ob */
	static const char HJ[] = "HTTP/1.1 200 OK\r\nServer: floor\r\nContent-Type: application/json\r\nContent-Length: ";
	static const char HR[] = "HTTP/1.1 200 OK\r\nServer: floor\r\nContent-Type: binary/octet-stream\r\nContent-Length: ";
	size_t raw = q - p;
	ob_need(2 * raw + 512);
	if (r->raw) {
		memcpy(ob + ob_len, HR, sizeof HR - 1); ob_len += sizeof HR - 1; ob_len += put_num(ob + ob_len, raw);
		memcpy(ob + ob_len, "\r\n\r\n", 4); ob_len += 4; memcpy(ob + ob_len, p, raw); ob_len += raw; return;
	}
	memcpy(ob + ob_len, HJ, sizeof HJ - 1); ob_len += sizeof HJ - 1;
	char *lenp = ob + ob_len; ob_len += 10; memcpy(ob + ob_len, "\r\n\r\n", 4); ob_len += 4;
	size_t s = ob_len; char *o = ob;
	o[ob_len++] = '{'; o[ob_len++] = '"'; size_t cl = strlen(r->cmd); memcpy(o + ob_len, r->cmd, cl); ob_len += cl; o[ob_len++] = '"'; o[ob_len++] = ':';
	if (*p == '$' && p[1] != '-') {
		char *d = memchr(p, '\n', raw) + 1; o[ob_len++] = '"'; ob_len += esc(o + ob_len, d, q - 2 - d); o[ob_len++] = '"';
	} else if (*p == ':') { memcpy(o + ob_len, p + 1, raw - 3); ob_len += raw - 3; }
	else if (*p == '+' || *p == '-') { int k = sprintf(o + ob_len, "[%s,\"%.*s\"]", *p == '+' ? "true" : "false", (int)(raw - 3), p + 1); ob_len += k; }
	else { memcpy(o + ob_len, "null", 4); ob_len += 4; }
	o[ob_len++] = '}';
	char t[12]; snprintf(t, sizeof t, "%-10zu", ob_len - s); memcpy(lenp, t, 10);
}
static void h_up(evutil_socket_t fd, short w, void *a) {
	(void)fd; (void)w; (void)a;
	if (ub_cap - ub_len < BUFSZ) { ub_cap = ub_cap * 2 + BUFSZ; ub = realloc(ub, ub_cap); }
	ssize_t r = read(ufd, ub + ub_len, ub_cap - ub_len);
	if (r <= 0) { if (r < 0 && errno == EAGAIN) return; exit(2); }
	ub_len += r;
	char *p = ub, *e = ub + ub_len, *q; struct hc *cur = NULL; ob_len = 0;
	while (p < e && (q = resp_end(p, e))) {
		struct req *rq = fifo[fifo_h++ & fifo_mask]; struct hc *c = rq->c; c->refs--;
		if (cur && c != cur) { hc_write(cur, ob, ob_len); hc_unref(cur); ob_len = 0; }
		cur = c; answer(rq, p, q); rq->next = freelist; freelist = rq; p = q;
	}
	if (cur) { hc_write(cur, ob, ob_len); hc_unref(cur); }
	ub_len = e - p; if (ub_len) memmove(ub, p, ub_len);
}
static void h_sub(evutil_socket_t fd, short w, void *a) {
	(void)w; (void)a;
	if (sb_cap - sb_len < BUFSZ) { sb_cap = sb_cap * 2 + BUFSZ; sb = realloc(sb, sb_cap); }
	ssize_t r = read(fd, sb + sb_len, sb_cap - sb_len);
	if (r <= 0) { if (r < 0 && errno == EAGAIN) return; exit(3); }
	sb_len += r; char *p = sb, *e = sb + sb_len, *q; ob_len = 0;
	while (p < e && (q = resp_end(p, e))) { /* *3 $7 message $n ch $m data */
		char *x = p, *f[3]; size_t fl[3]; int k = 0;
		x = memchr(x, '\n', q - x) + 1;
		while (k < 3 && x < q && *x == '$') { fl[k] = atol(x + 1); x = memchr(x, '\n', q - x) + 1; f[k] = x; x += fl[k] + 2; k++; }
		if (k == 3 && fl[0] == 7) {
			ob_need(2 * (q - p) + 128); char *o = ob + ob_len + 6; size_t n = 0;
			memcpy(o, "{\"SUBSCRIBE\":[\"message\",\"", 25); n = 25; n += esc(o + n, f[1], fl[1]); memcpy(o + n, "\",\"", 3); n += 3; n += esc(o + n, f[2], fl[2]); memcpy(o + n, "\"]}", 3); n += 3;
			char t[8]; snprintf(t, sizeof t, "%04zx\r\n", n); memcpy(ob + ob_len, t, 6); memcpy(o + n, "\r\n", 2); ob_len += 6 + n + 2;
		}
		p = q;
	}
	if (ob_len) for (struct hc *c = subs, *nx; c; c = nx) { nx = c->snext; hc_write(c, ob, ob_len); if (c->dead) hc_unref(c); }
	sb_len = e - p; if (sb_len) memmove(sb, p, sb_len);
}
void sub_start(const char *ch, size_t n) {
	char t[512]; sfd = tcp_connect();
	int k = snprintf(t, sizeof t, "*2\r\n$9\r\nSUBSCRIBE\r\n$%zu\r\n%.*s\r\n", n, (int)n, ch); if (write(sfd, t, k) != k) exit(4);
	event_assign(&es, base, sfd, EV_READ | EV_PERSIST, h_sub, NULL); event_add(&es, NULL);
}
static void h_acc(evutil_socket_t lfd, short w, void *a) {
	int fd, one = 1; (void)w; (void)a;
	while ((fd = accept4(lfd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0) {
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
		struct hc *c = calloc(1, sizeof *c); c->fd = fd;
		event_assign(&c->ev, base, fd, EV_READ | EV_PERSIST, h_client, c); event_add(&c->ev, NULL);
	}
}
static void h_out(evutil_socket_t fd, short w, void *a) { (void)fd; (void)w; (void)a; u_want_out = 0; }

int main(int argc, char **argv) {
	if (argc != 4) { fprintf(stderr, "usage: %s MODE LISTEN_PORT REDIS_PORT\n", argv[0]); return 2; }
	const char *m = argv[1]; int port = atoi(argv[2]); up_port = atoi(argv[3]);
	signal(SIGPIPE, SIG_IGN);
	struct event_config *cfg = event_config_new();
	event_config_set_flag(cfg, EVENT_BASE_FLAG_NOLOCK);
	event_config_set_flag(cfg, EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST);
	base = event_base_new_with_config(cfg);
	if (!strcmp(m, "evhttp")) {
		struct evhttp *h = evhttp_new(base); evhttp_set_gencb(h, ev_cb, NULL);
		evutil_socket_t fd = tcp_listen(port);
		if (evhttp_accept_socket(h, fd)) return 1;
		event_base_dispatch(base); return 0;
	}
	int lfd = tcp_listen(port); struct event lev;
	if (!strcmp(m, "bev")) { evconnlistener_new(base, b_acc, NULL, LEV_OPT_CLOSE_ON_FREE, 4096, lfd); event_base_dispatch(base); return 0; }
	fixed_only = !strcmp(m, "raw");
	if (!fixed_only && strcmp(m, "gw")) { fprintf(stderr, "unknown mode\n"); return 2; }
	event_assign(&lev, base, lfd, EV_READ | EV_PERSIST, h_acc, NULL); event_add(&lev, NULL);
	if (fixed_only) { event_base_dispatch(base); return 0; }
	fifo_mask = 4095; fifo = malloc(4096 * sizeof *fifo); ufd = tcp_connect();
	event_assign(&eu, base, ufd, EV_READ | EV_PERSIST, h_up, NULL); event_add(&eu, NULL);
	event_assign(&ew, base, ufd, EV_WRITE, h_out, NULL);
	for (;;) {
		event_base_loop(base, EVLOOP_ONCE);
		if (uo_len > uo_off) { ssize_t w = write(ufd, uo + uo_off, uo_len - uo_off); if (w < 0) { if (errno != EAGAIN) exit(2); w = 0; } uo_off += w; if (uo_off == uo_len) uo_off = uo_len = 0; else if (!u_want_out) { u_want_out = 1; event_add(&ew, NULL); } }
	}
}
