/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the QMP client. A QEMU monitor serves one client at a time. A second client can connect, but gets the
 * greeting only when its turn comes. It may then receive answers that were meant for an earlier client that died, so
 * each command has a unique id. Events that arrive during a call are skipped.
 */
#include "helpers/guest/qmp.h"

#include <inttypes.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/qemu-args.h"

#define QUERY_TIMEOUT_S 10
#define COMMAND_TIMEOUT_S 60 /* a command may open or flush a disk */
#define MESSAGE_MAX (16u << 20)

struct Qmp {
        int fd;
        json_tokener *tokener;
        char buffer[16384];
        size_t at, len;
        size_t n_parsed; /* the bytes parsed while waiting for one message */
};

static int fill(Qmp *q, uint64_t deadline)
{
        struct pollfd p = { .fd = q->fd, .events = POLLIN };
        uint64_t now = now_usec();
        ssize_t n = poll(&p, 1, now < deadline ? (int) ((deadline - now) / USEC_PER_MSEC) : 0);

        if (n == 0)
                return -ETIMEDOUT;
        if (n > 0)
                n = read(q->fd, q->buffer, sizeof(q->buffer));
        if (n <= 0) {
                if (n == 0)
                        return -ECONNRESET;
                return errno == EINTR ? 0 : -errno;
        }
        q->at = 0;
        q->len = (size_t) n;
        return 0;
}

static int receive_any(Qmp *q, uint64_t deadline, json_object **ret)
{
        while (q->n_parsed < MESSAGE_MAX) {
                TRY(q->at < q->len ? 0 : fill(q, deadline));
                *ret = json_tokener_parse_ex(q->tokener, q->buffer + q->at, (int) (q->len - q->at));
                if (!*ret && json_tokener_get_error(q->tokener) != json_tokener_continue)
                        return -EPROTO;
                q->at += json_tokener_get_parse_end(q->tokener);
                q->n_parsed += json_tokener_get_parse_end(q->tokener);
                if (*ret)
                        return 0;
        }
        return -EMSGSIZE;
}

/* Waits for the answer with this `id`, or for the greeting if `id` is NULL. Other messages are skipped. */
static int receive(Qmp *q, const char *id, unsigned timeout_s, json_object **ret)
{
        uint64_t deadline = now_usec() + timeout_s * USEC_PER_SEC;

        for (q->n_parsed = 0;;) {
                AUTO_JSON *message = NULL;

                TRY(receive_any(q, deadline, &message));
                if (id ? str_eq(json_get_string(message, "id"), id) : json_get(message, "QMP") != NULL) {
                        *ret = TAKE(message);
                        return 0;
                }
        }
}

static int send_command(const Qmp *q, const char *command, json_object *args, const char *id)
{
        AUTO_JSON *message = json_empty_object();
        const char *text;

        JSON_SET(message, J_STRING("execute", command), J_STRING("id", id));
        if (args)
                json_set_or_null(message, "arguments", json_object_get(args));
        text = json_text(message);
        return text ? fs_write_all(q->fd, text, strlen(text)) : -ENOMEM;
}

static int execute(Qmp *q, const char *command, json_object *args, json_object **ret, struct storaged_error *err)
{
        bool is_query = str_skip(command, "query-") || str_eq(command, "qmp_capabilities");
        AUTO_JSON *answer = NULL;
        char id[64], point[96];
        int r;

        (void) snprintf(id, sizeof(id), "storaged-%d-%" PRIu64, getpid(), now_usec());
        (void) snprintf(point, sizeof(point), "guest.qmp.sent.%s", command);
        r = send_command(q, command, args, id);
        /* Inject test faults only in the main thread, because fault_point() is not thread-safe. */
        if (r >= 0 && gettid() == getpid())
                r = fault_point(point);
        if (r >= 0)
                r = receive(q, id, is_query ? QUERY_TIMEOUT_S : COMMAND_TIMEOUT_S, &answer);
        if (r < 0)
                return error_set(err, r, MSG(QEMU_NOT_ANSWER, "QEMU did not answer '%s': %s"), command, strerror(-r));
        if (json_get(answer, "error"))
                return error_set(err, -EREMOTEIO, MSG(QEMU_REFUSED, "QEMU refused '%s': %s"), command,
                                 json_get_string(json_get(answer, "error"), "desc")
                                         ?: MSG(NO_REASON_GIVEN, "no reason given"));
        if (ret)
                *ret = json_object_get(json_get(answer, "return"));
        return 0;
}

bool qmp_has_failed_disk(json_object *blocks)
{
        JSON_EACH (block, blocks)
                if (!str_eq(json_get_string(block, "io-status") ?: "ok", "ok"))
                        return true;
        return false;
}

/*
 * Flushes all images if a disk has had an I/O error. The command `stop` does that even if the guest is already paused,
 * and leaves such a guest's state unchanged.
 */
static int flush_if_failed(Qmp *q, struct storaged_error *err)
{
        AUTO_JSON *blocks = NULL;
        int r = execute(q, "query-block", NULL, &blocks, err);

        return qmp_has_failed_disk(blocks) ? execute(q, "stop", NULL, NULL, err) : r;
}

int qmp_call(Qmp *q, const char *command, json_object *args, json_object **ret, struct storaged_error *err)
{
        if (str_eq(command, "cont"))
                TRY(flush_if_failed(q, err));
        return execute(q, command, args, ret, err);
}

static int connect_to(Qmp *q, const char *path, int flags, struct ucred *ret_peer)
{
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        struct timeval timeout = { .tv_sec = QUERY_TIMEOUT_S };
        socklen_t len = sizeof(*ret_peer);

        if (strlen(path) > sizeof(address.sun_path))
                return -ENAMETOOLONG;
        memcpy(address.sun_path, path, strlen(path));
        q->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
        if (q->fd < 0)
                return -errno;
        if (setsockopt(q->fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
            connect(q->fd, (struct sockaddr *) &address, sizeof(address)) < 0 ||
            getsockopt(q->fd, SOL_SOCKET, SO_PEERCRED, ret_peer, &len) < 0)
                return errno == EAGAIN ? -ETIMEDOUT : -errno;
        return 0;
}

static int open_monitor(Qmp **ret, const char *path, pid_t pid, bool is_waiting, struct storaged_error *err)
{
        AUTO(qmp_freep) Qmp *q = xcalloc(1, sizeof(*q));
        AUTO_JSON *greeting = NULL;
        struct ucred peer = { 0 };
        int r;

        q->fd = -EBADF;
        q->tokener = json_tokener_new_ex(QEMU_JSON_DEPTH_MAX);
        r = q->tokener ? connect_to(q, path, is_waiting ? 0 : SOCK_NONBLOCK, &peer) : -ENOMEM;
        if (r >= 0 && peer.pid != pid)
                return error_set(err, -EPERM,
                                 MSG(QMP_SOCKET_BELONGS_PROCESS, "QMP socket %s belongs to process %d, not %d"), path,
                                 peer.pid, pid);
        /*
         * Refuse a QEMU that another unprivileged user has started, because its answers decide which volume is deleted.
         * A QEMU that root started with -runas passes, since that option does not change peer.uid.
         */
        if (r >= 0 && peer.uid != 0 && peer.uid != geteuid())
                return error_set(err, -EPERM,
                                 MSG(QEMU_STARTED_USER_NOT_ROOT, "QEMU was started by user %u, not by root"), peer.uid);
        if (r >= 0 && is_waiting)
                r = receive(q, NULL, QUERY_TIMEOUT_S, &greeting);
        if (r == -ETIMEDOUT)
                return error_set(err, r,
                                 MSG(QMP_SOCKET_NOT_ANSWER,
                                     "QMP socket %s does not answer: another client is connected, or QEMU hangs"),
                                 path);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CONNECT_QMP_SOCKET, "can't connect to QMP socket %s: %s"), path,
                                 strerror(-r));
        r = is_waiting ? qmp_call(q, "qmp_capabilities", NULL, NULL, err)
                       : send_command(q, "qmp_capabilities", NULL, NULL);
        if (r >= 0)
                *ret = TAKE(q);
        return r == -EREMOTEIO ? -EPROTO : r;
}

int qmp_new(Qmp **ret, const char *path, pid_t pid, struct storaged_error *err)
{
        return open_monitor(ret, path, pid, true, err);
}

int qmp_new_listener(Qmp **ret, const char *path, pid_t pid)
{
        return open_monitor(ret, path, pid, false, NULL);
}

int qmp_get_fd(const Qmp *q)
{
        return q->fd;
}

int qmp_take_message(Qmp *q, json_object **ret)
{
        TRY(receive_any(q, 0, ret));
        q->n_parsed = 0;
        return 0;
}

Qmp *qmp_free(Qmp *q)
{
        if (!q)
                return NULL;
        closep(&q->fd);
        if (q->tokener)
                json_tokener_free(q->tokener);
        free(q);
        return NULL;
}
