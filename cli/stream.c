/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A regular file is handed over to the worker, whose copy engine skips its holes. In all other cases a thread copies
 * between the worker's socket and our descriptor.
 *
 * splice(2) moves the data through a pipe. Where it is not supported, for example for a file that was opened for
 * appending, the data is read and written. An export to a file leaves holes for zeros, so an image of 32 GiB with 2 GiB
 * of data takes 2 GiB. If our side fails, the task is stopped before the worker sees the end of the stream: otherwise
 * it would take half a volume for a complete one.
 */
#include "cli/stream.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/parse.h"
#include "base/str.h"
#include "base/try.h"
#include "wire/file-offer.h"
#include "wire/protocol/frame.h"

#define PIECE (1u << 20)
#define BUFFER (256u << 10)
#define BLOCK 4096u /* the smallest hole */
#define ACCEPT_MS 30000
#define PORT_FIRST 60000
#define PORT_LAST 60049

typedef struct Listener {
        char *path;
        int fd;
} Listener;

struct Stream {
        char *url;
        Listener plain, offer; /* the latter only for a file: see wire/file-offer.h */
        int fd;
        bool is_export, overwrites;
        pthread_t thread;
        bool has_thread;
        /* Events for the thread: no new connection will come; stop at once; on_failure is set. */
        int late_fd, stop_fd, ready_fd;
        int error; /* of `fd`; owned by the thread until it is joined */
        void (*on_failure)(void *userdata);
        void *userdata;
};

/* --- copying, in the thread */

/* 0 when `fd` is ready; -ECANCELED if the thread has to end. */
static int wait_for(const Stream *s, int fd, short events)
{
        struct pollfd p[] = { { .fd = fd, .events = events }, { .fd = s->stop_fd, .events = POLLIN } };

        while (poll(p, 2, -1) < 0)
                if (errno != EINTR)
                        return -errno;
        return p[1].revents ? -ECANCELED : 0;
}

/* After a failed read, write or splice. 0: try again. */
static int after_failure(const Stream *s, int fd, short events)
{
        if (errno == EINTR)
                return 0;
        return errno == EAGAIN ? wait_for(s, fd, events) : -errno;
}

static int write_all(const Stream *s, int out, const char *buf, size_t n)
{
        while (n > 0) {
                ssize_t k = write(out, buf, n);
                int r = k < 0 ? after_failure(s, out, POLLOUT) : 0;

                if (r < 0)
                        return r;
                buf += k > 0 ? k : 0;
                n -= k > 0 ? (size_t) k : 0;
        }
        return 0;
}

static int copy_buffered(const Stream *s, int in, int out, bool *ret_out_failed)
{
        AUTO(freep) char *buf = malloc(BUFFER);

        if (!buf)
                return -ENOMEM;
        for (;;) {
                int r = wait_for(s, in, POLLIN);
                ssize_t n = r < 0 ? r : read(in, buf, BUFFER);

                if (r >= 0 && n < 0 && (errno == EINTR || errno == EAGAIN))
                        continue;
                if (n <= 0)
                        return r < 0 ? r : n < 0 ? -errno : 0;
                r = write_all(s, out, buf, (size_t) n);
                if (r < 0) {
                        *ret_out_failed = true;
                        return r;
                }
        }
}

/* Moves `n` bytes out of the pipe. */
static int drain(const Stream *s, int pipe_fd, int out, size_t n)
{
        char buf[4096];

        while (n > 0) {
                ssize_t k = splice(pipe_fd, NULL, out, NULL, n, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
                int r = 0;

                if (k < 0 && errno == EINVAL) { /* `out` does not support splice */
                        k = read(pipe_fd, buf, n < sizeof(buf) ? n : sizeof(buf));
                        if (k > 0)
                                r = write_all(s, out, buf, (size_t) k);
                }
                if (k < 0)
                        r = after_failure(s, out, POLLOUT);
                if (r < 0)
                        return r;
                n -= k > 0 ? (size_t) k : 0;
        }
        return 0;
}

/* Zeros can be skipped at the end of a regular file that was not opened for appending. */
static bool can_have_holes(int fd)
{
        off_t at = lseek(fd, 0, SEEK_CUR);
        int flags = fcntl(fd, F_GETFL);
        struct stat st;

        return at >= 0 && flags >= 0 && !(flags & O_APPEND) && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
               st.st_size <= at;
}

/* Reads until `buf` is full or the stream ends. Returns the number of bytes, or an error. */
static ssize_t read_full(const Stream *s, int in, char *buf, size_t size)
{
        size_t n = 0;

        while (n < size) {
                ssize_t k = read(in, buf + n, size - n);
                int r = k < 0 ? after_failure(s, in, POLLIN) : 0;

                if (r < 0)
                        return r;
                if (k == 0)
                        break;
                n += k > 0 ? (size_t) k : 0;
        }
        return (ssize_t) n;
}

static bool is_zero(const char *p, size_t n)
{
        return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* Writes the blocks that are not zero, and skips the others. */
static int write_sparse(const Stream *s, int out, const char *buf, size_t n)
{
        size_t end;

        for (size_t at = 0; at < n; at = end) {
                bool hole = is_zero(buf + at, n - at < BLOCK ? n - at : BLOCK);
                int r;

                for (end = at; end < n && is_zero(buf + end, n - end < BLOCK ? n - end : BLOCK) == hole;)
                        end += n - end < BLOCK ? n - end : BLOCK;
                r = !hole                                          ? write_all(s, out, buf + at, end - at)
                    : lseek(out, (off_t) (end - at), SEEK_CUR) < 0 ? -errno
                                                                   : 0;
                if (r < 0)
                        return r;
        }
        return 0;
}

static int copy_sparse(const Stream *s, int in, int out, bool *ret_out_failed)
{
        AUTO(freep) char *buf = malloc(BUFFER);

        if (!buf)
                return -ENOMEM;
        for (;;) {
                ssize_t n = read_full(s, in, buf, BUFFER);
                int r;

                if (n < 0)
                        return (int) n;
                r = write_sparse(s, out, buf, (size_t) n);
                if (r >= 0 && n < BUFFER) /* at the end: a hole needs the file to be longer */
                        r = ftruncate(out, lseek(out, 0, SEEK_CUR)) < 0 ? -errno : 0;
                if (r < 0 || n < BUFFER) {
                        *ret_out_failed = r < 0;
                        return r;
                }
        }
}

static int copy(const Stream *s, int in, int out, bool *ret_out_failed)
{
        AUTO(closep) int from = -EBADF;
        AUTO(closep) int to = -EBADF;
        int fds[2], r;

        if (can_have_holes(out))
                return copy_sparse(s, in, out, ret_out_failed);
        if (pipe2(fds, O_CLOEXEC) < 0)
                return copy_buffered(s, in, out, ret_out_failed);
        from = fds[0];
        to = fds[1];
        (void) fcntl(to, F_SETPIPE_SZ, (int) PIECE); /* faster; may be forbidden */
        for (;;) {
                ssize_t n = splice(in, NULL, to, NULL, PIECE, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);

                if (n < 0 && errno == EINVAL)
                        return copy_buffered(s, in, out, ret_out_failed);
                if (n == 0)
                        return 0;
                r = n < 0 ? after_failure(s, in, POLLIN) : drain(s, from, out, (size_t) n);
                if (r < 0) {
                        *ret_out_failed = n > 0;
                        return r;
                }
        }
}

/* The worker's connection, or -ECANCELED. late_fd does not cancel a connection that is already there. */
static int accept_worker(const Stream *s, bool *ret_takes_offer)
{
        struct pollfd p[] = {
                { .fd = s->plain.fd, .events = POLLIN },
                { .fd = s->offer.fd, .events = POLLIN },
                { .fd = s->late_fd, .events = POLLIN },
                { .fd = s->stop_fd, .events = POLLIN },
        };

        for (;;) {
                bool is_there;
                int fd;

                if (poll(p, 4, -1) < 0 && errno != EINTR)
                        return -errno;
                is_there = p[0].revents || p[1].revents;
                if (p[3].revents || (p[2].revents && !is_there))
                        return -ECANCELED;
                if (!is_there)
                        continue;
                *ret_takes_offer = !p[0].revents;
                fd = accept4(*ret_takes_offer ? s->offer.fd : s->plain.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
                if (fd >= 0 || (errno != EINTR && errno != ECONNABORTED))
                        return fd >= 0 ? fd : -errno;
        }
}

/* Returns the socket to copy from or to, or a negative errno if there is nothing left to do. Takes `connection`. */
static int offer_file(const Stream *s, int connection)
{
        AUTO(closep) int peer = connection;
        FrameHeader header;
        int fd = -EBADF;

        if (wait_for(s, peer, POLLIN) < 0 || frame_recv_packet(peer, &header, sizeof(header), &fd) <= 0)
                return -ECANCELED;
        if (fd >= 0) {
                (void) fcntl(fd, F_SETFL, O_NONBLOCK);
                return fd;
        }
        /* The worker stops if this connection ends, and reports all errors. */
        if (frame_send(peer, FRAME_ANSWER, 0, NULL, 0, s->fd) >= 0)
                (void) wait_for(s, peer, POLLIN);
        return -ECANCELED;
}

/* Empties the target once the worker has sent something, so that an export that is refused leaves it as it was. */
static int empty_target(const Stream *s, int peer, bool *ret_out_failed)
{
        char byte;

        TRY(wait_for(s, peer, POLLIN));
        if (recv(peer, &byte, sizeof(byte), MSG_PEEK) <= 0)
                return -ECANCELED;
        *ret_out_failed = ftruncate(s->fd, 0) < 0;
        return *ret_out_failed ? -errno : 0;
}

static void *stream_thread(void *userdata)
{
        Stream *s = userdata;
        bool takes_offer = false, out_failed = false;
        AUTO(closep) int peer = accept_worker(s, &takes_offer);
        int r;

        if (peer >= 0 && takes_offer)
                peer = offer_file(s, TAKE_FD(peer));
        if (peer < 0)
                return NULL;
        r = s->overwrites ? empty_target(s, peer, &out_failed) : 0;
        if (r == 0)
                r = s->is_export ? copy(s, peer, s->fd, &out_failed) : copy(s, s->fd, peer, &out_failed);
        if (r < 0 && r != -ECANCELED && out_failed == s->is_export) {
                s->error = r; /* the task reports errors of the worker's end */
                if (wait_for(s, s->ready_fd, POLLIN) == 0)
                        s->on_failure(s->userdata);
        }
        return NULL;
}

/* --- creation and end */

static void listener_close(Listener *l)
{
        if (l->path)
                (void) unlink(l->path);
        free(TAKE(l->path));
        closep(&l->fd);
}

static int listener_open(Listener *l, int type, const char *path, const char *suffix)
{
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        mode_t old;
        int r;

        if (snprintf(address.sun_path, sizeof(address.sun_path), "%s%s", path, suffix) >=
            (int) sizeof(address.sun_path))
                return -ENAMETOOLONG;
        l->fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
        if (l->fd < 0)
                return -errno;
        old = umask(0177);
        r = bind(l->fd, (struct sockaddr *) &address, sizeof(address)) < 0 ? -errno : 0;
        (void) umask(old);
        if (r < 0)
                return r;
        l->path = strdup(address.sun_path);
        return !l->path ? -ENOMEM : listen(l->fd, 1) < 0 ? -errno : 0;
}

static int stream_listen(Stream *s, const char *dir, bool offers_file)
{
        unsigned char random[12];
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        int r;

        listener_close(&s->plain);
        listener_close(&s->offer);
        if (getrandom(random, sizeof(random), 0) != (ssize_t) sizeof(random))
                return -EIO;
        strbuf_addf(&path, "%s/pvesm-", dir);
        for (size_t i = 0; i < sizeof(random); i++)
                strbuf_addf(&path, "%02x", random[i]);
        if (strbuf_error(&path) < 0)
                return -ENOMEM;
        r = offers_file ? listener_open(&s->offer, SOCK_SEQPACKET, path.data, "") : 0;
        if (r >= 0)
                r = listener_open(&s->plain, SOCK_STREAM, path.data, offers_file ? FILE_OFFER_SUFFIX : "");
        return r < 0 ? r : str_printf(&s->url, "unix://%s", s->plain.path);
}

/* Blocks all signals in the new thread: the one that follows the task handles them. */
static int start_thread(Stream *s)
{
        sigset_t all, old;
        int r;

        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &old);
        r = pthread_create(&s->thread, NULL, stream_thread, s);
        (void) pthread_sigmask(SIG_SETMASK, &old, NULL);
        return -r;
}

/* Files in /proc and the like are regular too, but have no size. */
static bool has_content(int fd)
{
        struct stat st;

        return fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0;
}

int stream_new(Stream **ret, const Paths *paths, int fd, enum stream_kind kind, bool is_local,
               struct storaged_error *err)
{
        const bool is_export = kind != STREAM_IMPORT;
        const char *tmp = getenv("TMPDIR");
        AUTO(stream_freep) Stream *s = calloc(1, sizeof(*s));
        /* The worker would write with root's quota. */
        bool offers_file = is_local && geteuid() == 0 && (is_export ? can_have_holes(fd) : has_content(fd));
        int r;

        if (!s) {
                closep(&fd);
                return error_set(err, -ENOMEM, "out of memory");
        }
        s->fd = fd;
        s->plain.fd = s->offer.fd = -EBADF;
        s->is_export = is_export;
        s->overwrites = kind == STREAM_EXPORT_OVERWRITE;
        s->late_fd = eventfd(0, EFD_CLOEXEC);
        s->stop_fd = eventfd(0, EFD_CLOEXEC);
        s->ready_fd = eventfd(0, EFD_CLOEXEC);
        if (s->late_fd < 0 || s->stop_fd < 0 || s->ready_fd < 0)
                return error_set(err, -errno, "can't create a socket: %s", strerror(errno));
        r = stream_listen(s, paths->run, offers_file);
        if (r < 0 && r != -ENOMEM)
                r = stream_listen(s, tmp && tmp[0] == '/' ? tmp : "/tmp", offers_file);
        if (r < 0)
                return error_set(err, r, "can't create a socket for the stream in %s: %s", paths->run, strerror(-r));
        r = start_thread(s);
        if (r < 0)
                return error_set(err, r, "can't start a thread: %s", strerror(-r));
        s->has_thread = true;

        *ret = TAKE(s);
        return 0;
}

static void raise_event(int fd)
{
        (void) eventfd_write(fd, 1); /* can't fail: the counter never reaches its limit */
}

static void stream_join(Stream *s)
{
        if (s->has_thread)
                (void) pthread_join(s->thread, NULL);
        s->has_thread = false;
}

Stream *stream_free(Stream *s)
{
        if (!s)
                return NULL;
        if (s->has_thread)
                raise_event(s->stop_fd);
        stream_join(s);
        listener_close(&s->plain);
        listener_close(&s->offer);
        closep(&s->fd);
        closep(&s->late_fd);
        closep(&s->stop_fd);
        closep(&s->ready_fd);
        free(s->url);
        free(s);
        return NULL;
}

const char *stream_get_url(const Stream *s)
{
        return s->url;
}

void stream_on_failure(Stream *s, void (*fn)(void *userdata), void *userdata)
{
        s->on_failure = fn;
        s->userdata = userdata;
        raise_event(s->ready_fd);
}

int stream_finish(Stream *s, bool task_is_ok, struct storaged_error *err)
{
        int fd;

        /* After a successful export the last bytes may still have to be copied; in all other cases stop now. */
        raise_event(s->is_export && task_is_ok ? s->late_fd : s->stop_fd);
        stream_join(s);
        if (s->error < 0)
                return error_set(err, s->error, "can't %s the stream: %s", s->is_export ? "write" : "read",
                                 strerror(-s->error));
        fd = TAKE_FD(s->fd);
        if (close(fd) < 0 && s->is_export)
                return error_set(err, -errno, "can't write the stream: %s", strerror(errno));
        return 0;
}

/* --- the source of an import */

static int accept_one(int fd, const char *where, int *ret, struct storaged_error *err)
{
        struct pollfd p = { .fd = fd, .events = POLLIN };
        int r;

        do
                r = poll(&p, 1, ACCEPT_MS);
        while (r < 0 && errno == EINTR);
        if (r == 0)
                return error_set(err, -ETIMEDOUT, "no connection to %s within %d seconds", where, ACCEPT_MS / 1000);
        r = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
        if (r < 0)
                return error_set(err, -errno, "can't accept a connection on %s: %s", where, strerror(errno));
        *ret = r;
        return 0;
}

static int open_unix(const char *path, int *ret, struct storaged_error *err)
{
        AUTO(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        mode_t old;
        int r;

        if (fd < 0)
                return error_set(err, -errno, "can't create a socket: %s", strerror(errno));
        if (path[0] != '/' || strlen(path) >= sizeof(address.sun_path))
                return error_set_param(err, -EINVAL, "filename", "'%s' is not an absolute path of at most %zu bytes",
                                       path, sizeof(address.sun_path) - 1);
        (void) snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
        old = umask(0177);
        r = bind(fd, (struct sockaddr *) &address, sizeof(address)) < 0 ? -errno : 0;
        (void) umask(old);
        if (r < 0 || listen(fd, 1) < 0)
                return error_set(err, r < 0 ? r : -errno, "can't listen on %s: %s", path, strerror(r < 0 ? -r : errno));
        (void) puts("ready");
        (void) fflush(stdout);
        r = accept_one(fd, path, ret, err);
        (void) unlink(path);
        return r;
}

typedef struct Network {
        int family;
        unsigned char bytes[16];
        unsigned bits;
} Network;

static int parse_network(const char *s, Network *ret)
{
        const char *slash = strchr(s, '/');
        AUTO(freep) char *ip = strndup(s, slash ? (size_t) (slash - s) : strlen(s));
        uint64_t bits;

        if (!ip)
                return -ENOMEM;
        ret->family = strchr(ip, ':') ? AF_INET6 : AF_INET;
        ret->bits = ret->family == AF_INET ? 32 : 128;
        if (inet_pton(ret->family, ip, ret->bytes) != 1)
                return -EINVAL;
        if (slash && (parse_u64(slash + 1, &bits) < 0 || bits > ret->bits))
                return -EINVAL;
        if (slash)
                ret->bits = (unsigned) bits;
        return 0;
}

static bool network_has(const Network *n, const unsigned char *address)
{
        unsigned whole = n->bits / 8, rest = n->bits % 8;

        if (memcmp(n->bytes, address, whole) != 0)
                return false;
        return rest == 0 || ((n->bytes[whole] ^ address[whole]) >> (8 - rest)) == 0;
}

/* The first address of this host in the network. */
static int find_local(const Network *n, struct sockaddr_storage *ret, socklen_t *ret_len, char ip[INET6_ADDRSTRLEN])
{
        struct ifaddrs *list;
        int r = -EADDRNOTAVAIL;

        if (getifaddrs(&list) < 0)
                return -errno;
        for (struct ifaddrs *i = list; i && r < 0; i = i->ifa_next) {
                bool is_v4 = n->family == AF_INET;
                const void *bytes;

                if (!i->ifa_addr || i->ifa_addr->sa_family != n->family)
                        continue;
                bytes = is_v4 ? (const void *) &((struct sockaddr_in *) (void *) i->ifa_addr)->sin_addr
                              : (const void *) &((struct sockaddr_in6 *) (void *) i->ifa_addr)->sin6_addr;
                if (!network_has(n, bytes))
                        continue;
                *ret_len = is_v4 ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
                memcpy(ret, i->ifa_addr, *ret_len);
                (void) inet_ntop(n->family, bytes, ip, INET6_ADDRSTRLEN);
                r = 0;
        }
        freeifaddrs(list);
        return r;
}

static int bind_in_range(int fd, struct sockaddr_storage *address, socklen_t len, unsigned *ret_port)
{
        for (unsigned port = PORT_FIRST; port <= PORT_LAST; port++) {
                if (address->ss_family == AF_INET)
                        ((struct sockaddr_in *) (void *) address)->sin_port = htons((uint16_t) port);
                else
                        ((struct sockaddr_in6 *) (void *) address)->sin6_port = htons((uint16_t) port);
                if (bind(fd, (struct sockaddr *) address, len) == 0 && listen(fd, 1) == 0) {
                        *ret_port = port;
                        return 0;
                }
                if (errno != EADDRINUSE)
                        return -errno;
        }
        return -EADDRINUSE;
}

static int open_tcp(const char *where, int *ret, struct storaged_error *err)
{
        struct sockaddr_storage address = { 0 };
        char ip[INET6_ADDRSTRLEN] = "";
        AUTO(closep) int fd = -EBADF;
        unsigned port = 0;
        socklen_t len = 0;
        Network n;
        int r;

        if (parse_network(where, &n) < 0)
                return error_set_param(err, -EINVAL, "filename", "'%s' is not an IP address or network (IP/BITS)",
                                       where);
        r = find_local(&n, &address, &len, ip);
        if (r < 0)
                return error_set(err, r, "this host has no address in %s", where);
        fd = socket(n.family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return error_set(err, -errno, "can't create a socket: %s", strerror(errno));
        r = bind_in_range(fd, &address, len, &port);
        if (r < 0)
                return error_set(err, r, "can't listen on %s, ports %d to %d: %s", ip, PORT_FIRST, PORT_LAST,
                                 strerror(-r));
        (void) printf("%s\n%u\n", ip, port);
        (void) fflush(stdout);
        return accept_one(fd, ip, ret, err);
}

int stream_open_source(const char *name, int *ret, struct storaged_error *err)
{
        const char *rest;
        int fd;

        if ((rest = str_skip(name, "tcp://")))
                return open_tcp(rest, ret, err);
        if ((rest = str_skip(name, "unix://")))
                return open_unix(rest, ret, err);
        fd = str_eq(name, "-") ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3) : open(name, O_RDONLY | O_CLOEXEC | O_NOCTTY);
        if (fd < 0)
                return error_set(err, -errno, "can't open '%s': %s", name, strerror(errno));
        *ret = fd;
        return 0;
}
