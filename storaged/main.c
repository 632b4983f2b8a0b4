/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged: parses its arguments, builds the daemon, runs the event loop, and tears everything down in reverse order.
 */
#include <errno.h>
#include <getopt.h>
#include <libgen.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <systemd/sd-daemon.h>
#include <systemd/sd-event.h>

#include "api/daemon-options.h"
#include "api/http/server.h"
#include "api/http/shutdown.h"
#include "api/route.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/str.h"
#include "core/daemon.h"
#include "core/module.h"
#include "modules/modules.h"
#include "wire/json.h"

#include "core/config/config.h"
#include "core/config/foreign.h"

#ifndef STORAGED_LIBDIR
#define STORAGED_LIBDIR "/usr/lib/storaged"
#endif
#ifndef STORAGED_WEBDIR
#define STORAGED_WEBDIR "/usr/share/storaged/web"
#endif
#define INSTALLED_PLUGIN_DIR STORAGED_LIBDIR "/plugins"
#define INSTALLED_WORKER STORAGED_LIBDIR "/storaged-worker"
#define FIRST_LOOK_USEC (2 * USEC_PER_SEC) /* how long the start waits for the status of the storages */
#define JOIN_USEC (20 * USEC_PER_SEC)
#define JOIN_RECHECK_USEC (100 * USEC_PER_MSEC)
#define LIMIT_MAX 100000u
#define BODY_MAX (64u << 20)

typedef struct Arguments {
        DaemonOptions core;
        HttpsPortOptions https_port;
        const char *once_method, *once_path, *dump_plugin;
        bool dump_schema;
        int log_level;
        unsigned stop_timeout_s; /* 0: stop at once */
        char plugin_dir[PATH_MAX], worker_path[PATH_MAX], web_dir[PATH_MAX];
} Arguments;

typedef struct Stop {
        uint64_t timeout_usec; /* 0: it does not wait for tasks and requests */
        bool is_requested;
        bool has_last_work; /* it has work to do at a stop, even if it does not wait for tasks */
} Stop;

static void usage(FILE *f)
{
        fputs("usage: storaged [OPTIONS]\n"
              "  --root DIR           keep all files below DIR (default: $STORAGED_ROOT)\n"
              "  --node NAME          this node's name (default: the host's)\n"
              "  --plugin-dir DIR     directory of the plugins\n"
              "  --worker PATH        the storaged-worker program\n"
              "  --max-workers N      maximum number of worker processes (default 512)\n"
              "  --max-abandoned N    maximum number of workers that hang in the kernel (default 64)\n"
              "  --gone-after SECONDS that a takeover without a fence waits for a lost node (default 150)\n"
              "  --lock-life SECONDS  after which a cluster lock in a plain directory expires if it is not\n"
              "                       renewed; must be the same on all nodes (default 120)\n"
              "  --listen ADDRESS     for requests from other nodes (default: this node's address in the cluster)\n"
              "  --port N             for requests from other nodes; must be the same on all nodes (default 8016)\n"
              "  --https-listen [ADDRESS:]PORT  for users, or 'off' (default 8006; 8026 on Proxmox VE; off with "
              "--root)\n"
              "  --trusted-proxies NETWORK,...  reverse proxies whose X-Forwarded-For names the caller\n"
              "  --web-dir DIR        directory of the web interface\n"
              "  --node-grace SECONDS wait this much longer than 3 s for a silent node (default: no longer)\n"
              "  --stall-wait SECONDS how long starts and changes wait for a storage that hangs (default 60)\n"
              "  --stop-timeout SECONDS  how long a stop waits for tasks and requests (default: not at all)\n"
              "  --log-level LEVEL    error, warning, info or debug\n"
              "  --once METHOD PATH   answer one request (body on stdin) and exit: prints the status, then JSON\n"
              "  --dump-plugin NAME   print the self-description of a plugin as JSON\n"
              "  --dump-schema        print all types and properties as JSON\n"
              "  --version\n"
              "  -h, --help\n",
              f);
}

/* Next to this program if it runs from the build directory, otherwise where `make install` puts them. */
static void arguments_find_programs(Arguments *a)
{
        char self[PATH_MAX];
        ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
        const char *dir;

        if (n <= 0)
                return;
        self[n] = '\0';
        dir = dirname(self);
        if (!a->core.worker_path) {
                (void) snprintf(a->worker_path, sizeof(a->worker_path), "%.*s/storaged-worker", PATH_MAX - 20, dir);
                a->core.worker_path = access(a->worker_path, X_OK) == 0 ? a->worker_path : INSTALLED_WORKER;
        }
        if (!a->https_port.web_dir) {
                (void) snprintf(a->web_dir, sizeof(a->web_dir), "%.*s/web", PATH_MAX - 20, dir);
                if (access(a->web_dir, R_OK) == 0)
                        a->https_port.web_dir = a->web_dir;
        }
        if (!a->core.plugin_dir) {
                (void) snprintf(a->plugin_dir, sizeof(a->plugin_dir), "%.*s/plugins", PATH_MAX - 20, dir);
                a->core.plugin_dir = access(a->plugin_dir, R_OK) == 0 ? a->plugin_dir : INSTALLED_PLUGIN_DIR;
        }
}

static int parse_limit(const char *option, const char *text, unsigned max, unsigned *ret)
{
        uint64_t v;

        if (parse_u64(text, &v) < 0 || v < 1 || v > max) {
                fprintf(stderr, "storaged: --%s takes a number from 1 to %u, not '%s'\n", option, max, text);
                return -EINVAL;
        }
        *ret = (unsigned) v;
        return 0;
}

/*
 * Must be usable as the first part of a host name, because it names a directory in the cluster file system, locks and
 * certificates.
 */
static int parse_node(const char *text, const char **ret)
{
        size_t n = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-");

        if (n == 0 || n > 63 || text[n] || text[0] == '-' || text[n - 1] == '-') {
                fprintf(stderr,
                        "storaged: --node takes the first part of a host name (letters, digits, '-', at most 63), not "
                        "'%s'\n",
                        text);
                return -EINVAL;
        }
        *ret = text;
        return 0;
}

static int parse_level(const char *text, int *ret)
{
        static const struct {
                const char *word;
                int level;
        } levels[] = { { "error", LOG_ERR }, { "warning", LOG_WARNING }, { "info", LOG_INFO }, { "debug", LOG_DEBUG } };

        for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++)
                if (str_eq(text, levels[i].word)) {
                        *ret = levels[i].level;
                        return 0;
                }
        fprintf(stderr, "storaged: --log-level is error, warning, info or debug, not '%s'\n", text);
        return -EINVAL;
}

static int parse_https_port(const char *text, HttpsPortOptions *ret)
{
        if (https_port_parse(ret, text) >= 0)
                return 0;
        fprintf(stderr, "storaged: --https-listen takes PORT, IPV4:PORT, [IPV6]:PORT or off, not '%s'\n", text);
        return -EINVAL;
}

enum {
        OPT_ROOT = 256,
        OPT_NODE,
        OPT_PLUGIN_DIR,
        OPT_WORKER,
        OPT_MAX_WORKERS,
        OPT_MAX_ABANDONED,
        OPT_GONE_AFTER,
        OPT_NODE_GRACE,
        OPT_STALL_WAIT,
        OPT_LOCK_LIFE,
        OPT_LISTEN,
        OPT_PORT,
        OPT_HTTPS_LISTEN,
        OPT_TRUSTED_PROXIES,
        OPT_WEB_DIR,
        OPT_STOP_TIMEOUT,
        OPT_LOG_LEVEL,
        OPT_ONCE,
        OPT_DUMP_PLUGIN,
        OPT_DUMP_SCHEMA,
        OPT_VERSION
};

static int arguments_take(Arguments *a, int option, char **argv)
{
        switch (option) {
        case OPT_ROOT:
                a->core.root = optarg;
                return 0;
        case OPT_NODE:
                return parse_node(optarg, &a->core.node);
        case OPT_PLUGIN_DIR:
                a->core.plugin_dir = optarg;
                return 0;
        case OPT_WORKER:
                a->core.worker_path = optarg;
                return 0;
        case OPT_MAX_WORKERS:
                return parse_limit("max-workers", optarg, LIMIT_MAX, &a->core.max_workers);
        case OPT_MAX_ABANDONED:
                return parse_limit("max-abandoned", optarg, LIMIT_MAX, &a->core.max_abandoned);
        case OPT_NODE_GRACE:
                return parse_limit("node-grace", optarg, LIMIT_MAX, &a->core.node_grace_s);
        case OPT_STALL_WAIT:
                return parse_limit("stall-wait", optarg, LIMIT_MAX, &a->core.stall_wait_s);
        case OPT_GONE_AFTER:
                return parse_limit("gone-after", optarg, LIMIT_MAX, &a->core.gone_after_s);
        case OPT_LOCK_LIFE:
                return parse_limit("lock-life", optarg, LIMIT_MAX, &a->core.lock_life_s);
        case OPT_LISTEN:
                a->core.listen = optarg;
                return 0;
        case OPT_PORT:
                return parse_limit("port", optarg, 65535, &a->core.port);
        case OPT_HTTPS_LISTEN:
                return parse_https_port(optarg, &a->https_port);
        case OPT_TRUSTED_PROXIES:
                a->https_port.trusted_proxies = optarg;
                return 0;
        case OPT_WEB_DIR:
                a->https_port.web_dir = optarg;
                return 0;
        case OPT_STOP_TIMEOUT:
                return parse_limit("stop-timeout", optarg, LIMIT_MAX, &a->stop_timeout_s);
        case OPT_LOG_LEVEL:
                return parse_level(optarg, &a->log_level);
        case OPT_ONCE:
                a->once_method = optarg;
                a->once_path = argv[optind++];
                return 0;
        case OPT_DUMP_PLUGIN:
                a->dump_plugin = optarg;
                return 0;
        case OPT_DUMP_SCHEMA:
                a->dump_schema = true;
                return 0;
        case OPT_VERSION:
                puts("storaged " STORAGED_VERSION);
                exit(EXIT_SUCCESS);
        case 'h':
                usage(stdout);
                exit(EXIT_SUCCESS);
        default:
                usage(stderr);
                return -EINVAL;
        }
}

static int arguments_parse(Arguments *a, int argc, char **argv)
{
        static const struct option options[] = {
                { "root", required_argument, NULL, OPT_ROOT },
                { "node", required_argument, NULL, OPT_NODE },
                { "plugin-dir", required_argument, NULL, OPT_PLUGIN_DIR },
                { "worker", required_argument, NULL, OPT_WORKER },
                { "max-workers", required_argument, NULL, OPT_MAX_WORKERS },
                { "max-abandoned", required_argument, NULL, OPT_MAX_ABANDONED },
                { "gone-after", required_argument, NULL, OPT_GONE_AFTER },
                { "lock-life", required_argument, NULL, OPT_LOCK_LIFE },
                { "listen", required_argument, NULL, OPT_LISTEN },
                { "port", required_argument, NULL, OPT_PORT },
                { "https-listen", required_argument, NULL, OPT_HTTPS_LISTEN },
                { "trusted-proxies", required_argument, NULL, OPT_TRUSTED_PROXIES },
                { "web-dir", required_argument, NULL, OPT_WEB_DIR },
                { "node-grace", required_argument, NULL, OPT_NODE_GRACE },
                { "stall-wait", required_argument, NULL, OPT_STALL_WAIT },
                { "stop-timeout", required_argument, NULL, OPT_STOP_TIMEOUT },
                { "log-level", required_argument, NULL, OPT_LOG_LEVEL },
                { "once", required_argument, NULL, OPT_ONCE },
                { "dump-plugin", required_argument, NULL, OPT_DUMP_PLUGIN },
                { "dump-schema", no_argument, NULL, OPT_DUMP_SCHEMA },
                { "version", no_argument, NULL, OPT_VERSION },
                { "help", no_argument, NULL, 'h' },
                { 0 },
        };
        int c;

        *a = (Arguments) { .core = { .max_workers = 512,
                                     .max_abandoned = 64,
                                     .stall_wait_s = 60,
                                     .root = getenv("STORAGED_ROOT") },
                           .log_level = LOG_INFO };
        while ((c = getopt_long(argc, argv, "h", options, NULL)) >= 0) {
                int r = arguments_take(a, c, argv);

                if (r < 0)
                        return r;
        }
        if (optind < argc || (a->once_method && !a->once_path)) {
                usage(stderr);
                return -EINVAL;
        }
        a->core.is_passive = a->once_method || a->dump_plugin || a->dump_schema;
        arguments_find_programs(a);
        if (!a->https_port.web_dir)
                a->https_port.web_dir = STORAGED_WEBDIR;
        return 0;
}

/* Parses the command line again, after the stored options, so that it overrides them. `a` borrows from `words`. */
static int arguments_add_stored(Arguments *a, StrList *words, int argc, char **argv)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        strlist_append(words, argv[0]);
        if (daemon_options_list_words(a->core.root, words, &err) < 0) {
                log_error("%s", err.text);
                return err.code;
        }
        for (int i = 1; i < argc; i++)
                strlist_append(words, argv[i]);
        optind = 0;
        return arguments_parse(a, (int) words->n, words->items);
}

/* --- the ways to run */

static int read_stdin(StrBuf *body)
{
        char buf[65536];
        ssize_t n;

        while ((n = read(STDIN_FILENO, buf, sizeof(buf))) > 0) {
                strbuf_add(body, buf, (size_t) n);
                if (body->len > BODY_MAX)
                        return -EFBIG;
        }
        return n < 0 ? -errno : strbuf_error(body);
}

static int run_once(Core *core, const Arguments *a)
{
        AUTO(strbuf_deinit) StrBuf body = STRBUF_INIT;
        AUTO(freep) char *answer = NULL;
        int status = 0, r;

        r = str_eq(a->once_method, "GET") ? 0 : read_stdin(&body);
        if (r >= 0)
                r = api_once(core, a->once_method, a->once_path, body.data ? body.data : "", body.len,
                             body.len > 0 && body.data[0] == '{' ? "application/json"
                                                                 : "application/x-www-form-urlencoded",
                             &status, &answer);
        if (r < 0)
                return log_error_errno(r, "can't answer %s %s", a->once_method, a->once_path);
        printf("%d\n%s\n", status, answer);
        return 0;
}

static int dump_plugin(Core *core, const char *name)
{
        const Type *t = schema_find(core->schema, name);

        if (!t || !t->description) {
                fprintf(stderr, "storaged: no plugin '%s' was found\n", name);
                return -ENOENT;
        }
        printf("%s\n%s\n", t->plugin_path,
               json_object_to_json_string_ext(t->description,
                                              JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_NOSLASHESCAPE));
        return 0;
}

/* The first answers should know the status of the storages, so wait for it, but not for long. */
static void wait_for_first_look(Core *core, sd_event *event)
{
        uint64_t end = now_usec() + FIRST_LOOK_USEC;

        while (daemon_count_unknown(core) > 0 && now_usec() < end)
                if (sd_event_run(event, end - now_usec()) < 0)
                        return;
}

/* Callers that waited in systemd's socket must not be refused because clusterfs is still catching up after its own
 * restart. */
static void wait_for_cluster(Core *core, sd_event *event, const Stop *stop)
{
        uint64_t end = now_usec() + JOIN_USEC;

        if (sd_listen_fds(false) <= 0 || daemon_has_joined(core))
                return;
        log_info("waiting for quorum before serving requests");
        while (!stop->is_requested && now_usec() < end && !daemon_has_joined(core))
                if (sd_event_run(event, JOIN_RECHECK_USEC) < 0)
                        return;
}

/* A second signal ends the wait for tasks. */
static int on_signal(sd_event_source *source, const struct signalfd_siginfo *info, void *userdata)
{
        Stop *stop = userdata;

        (void) info;
        if (stop->is_requested || (stop->timeout_usec == 0 && !stop->has_last_work))
                return sd_event_exit(sd_event_source_get_event(source), 0);
        stop->is_requested = true;
        return 0;
}

static int run_daemon(Core *core, sd_event *event, const HttpsPortOptions *https_port, const Stop *stop)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(api_server_freep) ApiServer *server = NULL;
        int r;

        wait_for_first_look(core, event);
        wait_for_cluster(core, event, stop);
        r = api_server_new(&server, core, -1, &err);
        if (r >= 0)
                r = api_server_open_https_port(server, https_port, &err);
        if (r < 0) {
                log_error("%s", err.text);
                return r;
        }
        (void) sd_event_set_watchdog(event, true);
        log_info("ready on %s, node '%s'", core->paths.socket, core->node);
        (void) sd_notify(false, "READY=1\nSTATUS=serving");
        while (r >= 0 && !stop->is_requested && sd_event_get_state(event) != SD_EVENT_FINISHED)
                r = sd_event_run(event, UINT64_MAX);
        (void) sd_notify(false, "STOPPING=1");
        log_info("stopping");
        if (stop->is_requested)
                MODULES_NOTIFY(stop_requested, core);
        if (stop->is_requested && stop->timeout_usec > 0)
                shutdown_wait(core, server, stop->timeout_usec);
        if (stop->is_requested)
                MODULES_NOTIFY(before_stop, core);
        /* The modules expect a finished loop when they are freed. */
        if (sd_event_exit(event, 0) >= 0)
                (void) sd_event_loop(event);
        return r;
}

static int run(const Arguments *a)
{
        Stop stop = { .timeout_usec = a->core.is_passive ? 0 : a->stop_timeout_s * USEC_PER_SEC };
        AUTO(sd_event_unrefp) sd_event *event = NULL;
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(daemon_freep) Core *core = NULL;
        sigset_t mask;
        int r;

        (void) sigemptyset(&mask);
        (void) sigaddset(&mask, SIGTERM);
        (void) sigaddset(&mask, SIGINT);
        (void) sigaddset(&mask, SIGCHLD);
        (void) sigprocmask(SIG_BLOCK, &mask, NULL);
        (void) signal(SIGPIPE, SIG_IGN);
        r = sd_event_default(&event);
        if (r >= 0)
                r = sd_event_add_signal(event, NULL, SIGTERM, on_signal, &stop);
        if (r >= 0)
                r = sd_event_add_signal(event, NULL, SIGINT, on_signal, &stop);
        if (r < 0)
                return log_error_errno(r, "can't make an event loop");
        modules_register_all();
        api_serve_core();
        r = routes_verify(&err);
        if (r >= 0)
                r = daemon_new(&core, &a->core, event, &err);
        if (r < 0) {
                log_error("%s", err.text);
                return r;
        }
        if (a->dump_schema) {
                AUTO_JSON *schema = schema_to_json(core->schema);

                printf("%s\n", json_object_to_json_string_ext(schema, JSON_C_TO_STRING_PRETTY |
                                                                              JSON_C_TO_STRING_NOSLASHESCAPE));
                return 0;
        }
        if (a->dump_plugin)
                return dump_plugin(core, a->dump_plugin);
        if (a->once_method)
                return run_once(core, a);
        stop.has_last_work = schema_is_beside_pve(core->schema);
        return run_daemon(core, event, &a->https_port, &stop);
}

int main(int argc, char **argv)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        Arguments a;

        (void) setvbuf(stderr, NULL, _IOLBF, 0);
        if (arguments_parse(&a, argc, argv) < 0)
                return 2;
        log_open("storaged", a.log_level);
        if (!a.core.is_passive && arguments_add_stored(&a, &words, argc, argv) < 0)
                return 2;
        log_set_max_level(a.log_level);
        (void) umask(0022);
        /*
         * glibc raises these thresholds when a large block is freed, unless they are set. The 1 MiB buffer of each
         * later connection to Corosync would then come from the heap and stay resident.
         */
        (void) mallopt(M_MMAP_THRESHOLD, 1 << 20);
        (void) mallopt(M_TRIM_THRESHOLD, 2 << 20);
        return run(&a) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
