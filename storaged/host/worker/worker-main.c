/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-worker: the process that runs a plugin's blocking code for one storage at a time. It loads one plugin,
 * answers one call after the other on its socket, and ends when the socket is closed. It holds no state that matters:
 * if it dies, the daemon starts another one. Invariant: every call gets exactly one FRAME_REPLY or FRAME_ERROR (`start`
 * and `switch` FRAME_READY), and nothing follows under its number.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/message.h"
#include "base/parse.h"
#include "host/args.h"
#include "host/worker/calls.h"
#include "host/capabilities.h"
#include "host/worker/describe.h"
#include "host/worker/heap.h"
#include "host/worker/plugin.h"
#include "host/worker/services.h"
#include "wire/protocol/frame.h"

/*
 * dlopen() runs the plugin's constructors before we know which capabilities it declares. This one is needed to read a
 * plugin in another user's directory.
 */
#define DESCRIBE_CAPABILITIES "CAP_DAC_READ_SEARCH"

typedef struct Worker {
        int socket;
        Plugin *plugin; /* NULL: it could not be loaded, see `load_error` */
        struct storaged_error load_error;
        Services services;
        json_object *start_args; /* owns the strings in `config` */
        ArgsConfig config;
        void *self;
        bool is_ready;   /* `start` was answered with FRAME_READY */
        bool is_started; /* the plugin's start() has run: call stop() at the end */
        bool is_done;    /* no more calls: exit with `result` */
        int result;
} Worker;

static int worker_send(Worker *w, uint8_t type, uint32_t call, StrBuf *body)
{
        int r = strbuf_error(body);

        if (r < 0)
                return r;
        return frame_send(w->socket, type, call, body->data, body->len, -1);
}

static int worker_send_error(Worker *w, uint32_t call, int code, const struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        jsonw_key(&b, "code");
        jsonw_int(&b, code);
        jsonw_key(&b, "param");
        jsonw_string(&b, err->param);
        jsonw_key(&b, "text");
        jsonw_string(&b, err->text[0] ? err->text : strerror(-code));
        jsonw_object_end(&b);
        return worker_send(w, FRAME_ERROR, call, &b);
}

/* The last answer of a worker that has to end. */
static int worker_refuse(Worker *w, uint32_t call, int code, const struct storaged_error *err)
{
        w->is_done = true;
        w->result = EXIT_FAILURE;
        return worker_send_error(w, call, code, err);
}

static int start_storage(Worker *w, json_object *args, struct storaged_error *err)
{
        int r;

        r = args_config(args, &w->config, err);
        if (r < 0)
                return r;
        w->start_args = json_object_get(args);
        r = w->plugin->ops.start(&w->services.host, &w->config.config, &w->self, err);
        if (r < 0 && !err->text[0])
                (void) error_set(err, r, "type %s: start failed: %s", w->plugin->ops.name, strerror(-r));
        if (r >= 0)
                w->is_started = true;
        return r;
}

static void stop_storage(Worker *w)
{
        if (w->is_started)
                w->plugin->ops.stop(TAKE(w->self));
        w->is_started = false;
        args_config_deinit(&w->config);
        w->config = (ArgsConfig) { 0 };
        (void) json_object_put(TAKE(w->start_args));
        call_forget_list();
}

static int worker_start(Worker *w, uint32_t call, json_object *args)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int r;

        stop_storage(w);
        r = services_set_place(&w->services, json_get_string(args, "node"), json_get_string(args, "root"),
                               json_get_string(args, "run_dir"));
        if (r >= 0 && json_get(args, "storage"))
                r = start_storage(w, args, &err);
        if (r < 0)
                return worker_refuse(w, call, r, &err);
        w->is_ready = true;
        strbuf_addf(&b, "{\"pid\":%ld}", (long) getpid());
        return worker_send(w, FRAME_READY, call, &b);
}

static int flush_reply(void *userdata, StrBuf *reply)
{
        const Worker *w = userdata;
        int r = 0;

        while (r >= 0 && reply->len > FRAME_PIECE_MAX) {
                r = frame_send_piece(w->socket, FRAME_REPLY, w->services.call, reply->data);
                strbuf_remove(reply, 0, FRAME_PIECE_MAX);
        }
        return r;
}

static int worker_call(Worker *w, uint32_t call, const char *op, json_object *args, int fd)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf reply = STRBUF_INIT;
        CallTarget target = {
                .ops = &w->plugin->ops,
                .host = &w->services.host,
                .self = w->self,
                .storage = w->is_started ? w->config.config.storage : NULL,
                .transfer = &w->services.transfer,
                .flush = flush_reply,
                .flush_userdata = w,
        };
        int r = call_run(&target, op, args, fd, &reply, &err);

        return r < 0 ? worker_send_error(w, call, r, &err) : worker_send(w, FRAME_REPLY, call, &reply);
}

/* Handles a complete message. Negative: the daemon is gone or violates the protocol. */
static int worker_handle(Worker *w, const Frame *f)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *body = NULL;
        const char *op;

        if (f->type == FRAME_CANCEL)
                return 0; /* the call that it was for has ended */
        if (f->type == FRAME_RATE) {
                services_set_rate(&w->services, f->body.data, f->body.len);
                return 0;
        }
        if (f->type != FRAME_CALL)
                return -EPROTO;
        if (!w->plugin)
                return worker_refuse(w, f->call, w->load_error.code, &w->load_error);
        if (json_parse(f->body.data ? f->body.data : "", f->body.len, &body) < 0 || !json_get_string(body, "op")) {
                (void) error_set(&err, -EINVAL,
                                 MSG(CALL_NOT_JSON_OBJECT_OP, "the call is not a JSON object with an \"op\""));
                return worker_send_error(w, f->call, -EINVAL, &err);
        }
        op = json_get_string(body, "op");
        services_begin(&w->services, f->call, json_get_uint(body, "deadline_ms", 0));
        if (str_eq(op, "start") && !w->is_ready)
                return worker_start(w, f->call, json_get(body, "args"));
        if (!w->is_ready) {
                (void) error_set(&err, -EINVAL, MSG(FIRST_CALL_MUST_START, "the first call must be start, not %.64s"),
                                 op);
                return worker_refuse(w, f->call, -EINVAL, &err);
        }
        if (str_eq(op, "switch") && (w->plugin->ops.flags & STORAGED_PLUGIN_POOLED))
                return worker_start(w, f->call, json_get(body, "args"));
        return worker_call(w, f->call, op, json_get(body, "args"), f->fd);
}

static int worker_loop(Worker *w)
{
        static char packet[sizeof(FrameHeader) + FRAME_PIECE_MAX];
        AUTO(frame_assembler_deinit) FrameAssembler assembler = FRAME_ASSEMBLER_INIT;

        while (!w->is_done) {
                AUTO(frame_deinit) Frame f = FRAME_INIT;
                int fd = -EBADF;
                int r = frame_recv_packet(w->socket, packet, sizeof(packet), &fd);

                if (r == 0 || r == -ECONNRESET)
                        return 0;
                if (r > 0)
                        r = frame_assembler_feed(&assembler, packet, (size_t) r, fd, &f);
                if (r > 0)
                        r = worker_handle(w, &f);
                if (r == -EPIPE)
                        return 0;
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Makes sure that the process ends with the daemon, and that one kill() ends everything that it has started. */
static int process_prepare(int socket)
{
        int type;
        socklen_t len = sizeof(type);

        if (getsockopt(socket, SOL_SOCKET, SO_TYPE, &type, &len) < 0)
                return -errno;
        if (type != SOCK_SEQPACKET)
                return -EPROTOTYPE;
        if (fcntl(socket, F_SETFD, FD_CLOEXEC) < 0)
                return -errno;
        (void) setpgid(0, 0); /* fails if it leads a session: then it has its own group already */
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void) prctl(PR_SET_NAME, "storaged-worker"); /* a number, if it was started through /proc/self/fd */
        (void) signal(SIGPIPE, SIG_IGN);              /* the reader of an exported stream may close it */
        heap_keep_little();
        return 0;
}

/* NULL: the plugin declares none, so it keeps all. */
static int limit_powers(const char *capabilities, struct storaged_error *err)
{
        uint64_t mask;
        int r = capabilities ? capabilities_parse(capabilities, &mask, err) : 0;

        if (r < 0 || !capabilities)
                return r;
        r = capabilities_keep(mask);
        return r < 0 ? error_set(err, r, MSG(CANNOT_GIVE_UP_CAPABILITIES, "can't give up capabilities: %s"),
                                 strerror(-r))
                     : 0;
}

static int worker_run(const char *plugin, int plugin_fd, int socket, int log_level, const char *capabilities)
{
        Worker w = { .socket = socket, .load_error = STORAGED_ERROR_INIT };
        int r = process_prepare(socket);

        if (r < 0) {
                (void) fprintf(stderr, "storaged-worker: descriptor %d is not a socket to storaged: %s\n", socket,
                               strerror(-r));
                return EXIT_FAILURE;
        }
        r = limit_powers(capabilities, &w.load_error);
        if (r >= 0)
                r = plugin_load(plugin, plugin_fd, &w.plugin, &w.load_error);
        closep(&plugin_fd);
        if (r < 0 && w.load_error.code == 0)
                (void) error_set(&w.load_error, r, "plugin %s: %s", plugin, strerror(-r));
        services_init(&w.services, socket, log_level, w.plugin ? w.plugin->ops.naming : 0);
        r = worker_loop(&w);
        if (r < 0) {
                services_log(&w.services, STORAGED_LOG_ERROR, "the connection to storaged is broken: %s", strerror(-r));
                w.result = EXIT_FAILURE;
        }
        stop_storage(&w);
        services_deinit(&w.services);
        (void) plugin_free(w.plugin);
        return w.result;
}

static int describe_file(const char *path)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(plugin_freep) Plugin *p = NULL;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int r = plugin_load(path, -EBADF, &p, &err);

        if (r < 0) {
                (void) fprintf(stderr, "storaged-worker: %s\n", err.text[0] ? err.text : strerror(-r));
                return EXIT_FAILURE;
        }
        describe_plugin(&p->ops, &b);
        strbuf_addc(&b, '\n');
        if (strbuf_error(&b) < 0 || fwrite(b.data, 1, b.len, stdout) != b.len || fflush(stdout) != 0) {
                (void) fprintf(stderr, "storaged-worker: can't write the description of %s\n", path);
                return EXIT_FAILURE;
        }
        return EXIT_SUCCESS;
}

/* Prints a line for each plugin, and stops at the first that is unusable. */
static int describe_run(const char *first, char **others)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int status, r = limit_powers(DESCRIBE_CAPABILITIES, &err);

        if (r < 0) {
                (void) fprintf(stderr, "storaged-worker: %s\n", err.text[0] ? err.text : strerror(-r));
                return EXIT_FAILURE;
        }
        status = describe_file(first);
        while (status == EXIT_SUCCESS && *others)
                status = describe_file(*others++);
        return status;
}

static int usage(void)
{
        (void) fprintf(stderr, "Usage: storaged-worker --plugin FILE --fd N [--plugin-fd N] [--log-level N] "
                               "[--capabilities \"CAP_…\"]\n"
                               "       storaged-worker --describe FILE...\n"
                               "FILE is the absolute path of a plugin. storaged starts the first form itself.\n");
        return 2;
}

int main(int argc, char **argv)
{
        static const struct option options[] = {
                { "plugin", required_argument, NULL, 'p' },
                { "fd", required_argument, NULL, 'f' },
                { "log-level", required_argument, NULL, 'l' },
                { "describe", required_argument, NULL, 'd' },
                { "capabilities", required_argument, NULL, 'c' },
                { "plugin-fd", required_argument, NULL, 'P' },
                { 0 },
        };
        const char *plugin = NULL, *describe = NULL, *capabilities = NULL;
        uint64_t fd = UINT64_MAX, plugin_fd = UINT64_MAX, log_level = STORAGED_LOG_INFO;
        int c;

        while ((c = getopt_long(argc, argv, "", options, NULL)) != -1) {
                int r = 0;

                if (c == 'p')
                        plugin = optarg;
                else if (c == 'd')
                        describe = optarg;
                else if (c == 'c')
                        capabilities = optarg;
                else if (c == 'f')
                        r = parse_u64(optarg, &fd);
                else if (c == 'P')
                        r = parse_u64(optarg, &plugin_fd);
                else if (c == 'l')
                        r = parse_u64(optarg, &log_level);
                else
                        r = -EINVAL;
                if (r < 0)
                        return usage();
        }
        if ((describe ? plugin != NULL : optind != argc || !plugin || fd > INT_MAX) || log_level > 7)
                return usage();
        if (describe)
                return describe_run(describe, argv + optind);
        return worker_run(plugin, plugin_fd > INT_MAX ? -EBADF : (int) plugin_fd, (int) fd, (int) log_level,
                          capabilities);
}
