/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts and stops the modules of the daemon, and watches storage.cfg. A worker (`storaged-worker
 * --describe`) asks each plugin for its description, so that the daemon never runs a plugin's code.
 */
#include "core/daemon.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "access/access.h"
#include "access/login.h"
#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/ignored.h"
#include "base/log.h"
#include "base/mounts.h"
#include "base/proc.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "cluster/watch.h"
#include "core/config/cluster-file.h"
#include "core/config/config-file.h"
#include "core/config/foreign.h"
#include "core/config/options.h"
#include "core/job/aside.h"
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/job/task.h"
#include "core/module.h"
#include "core/nodes/gather.h"
#include "core/nodes/https-cert.h"
#include "core/nodes/links.h"
#include "core/nodes/releases.h"
#include "core/nodes/running.h"
#include "core/nodes/stream.h"
#include "core/storage/group.h"
#include "core/storage/proof.h"
#include "core/storage/storage.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/operation-lock.h"
#include "core/volume/lock.h"
#include "core/volume/migrate.h"
#include "core/volume/removal.h"
#include "core/volume/renamed-node.h"
#include "core/volume/wipe-leftovers.h"
#include "host/worker.h"
#include "wire/command-name.h"
#include "wire/json.h"

#define DESCRIBE_TIMEOUT_MS 10000
#define DESCRIBE_ALL_TIMEOUT_MS 2000 /* after this time, each plugin is described in a process of its own */
#define MEMBERS_FILE_MAX (1u << 20)

/* --- loading the descriptions of the plugins */

/* Appends one description for each of the `n` plugins. */
static int describe(const char *worker_path, char *const *paths, size_t n, StrList *ret, struct storaged_error *err)
{
        AUTO(freep) const char **argv = xcalloc(n + 3, sizeof(*argv));
        ProcSpec spec = PROC_SPEC_INIT;
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;

        argv[0] = worker_path;
        argv[1] = "--describe";
        (void) memcpy(argv + 2, paths, n * sizeof(*argv));
        spec.argv = argv;
        spec.deadline_ms = n > 1 ? DESCRIBE_ALL_TIMEOUT_MS : DESCRIBE_TIMEOUT_MS;
        TRY(proc_run(&spec, &result, err));
        if (result.status != 0)
                return error_set(err, -EINVAL, "%s",
                                 result.last_error[0] ? result.last_error
                                                      : MSG(EXITED_WITHOUT_MESSAGE, "it exited without a message"));
        if (result.out && strlist_split(ret, result.out, "\n") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return ret->n == n
                       ? 0
                       : error_set(err, -EINVAL, MSG(DESCRIPTION_NOT_VALID_JSON, "its description is not valid JSON"));
}

/* Adds a plugin to the schema. If its description `text` is NULL, a worker is started to get the description. */
static int add_plugin(Core *c, const char *worker_path, char *path, const char *text, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList own = STRLIST_INIT;
        AUTO_JSON *description = NULL;
        int r;

        if (!text)
                TRY(describe(worker_path, &path, 1, &own, err));
        text = text ?: own.items[0];
        r = json_parse(text, strlen(text), &description);
        if (r < 0)
                return error_set(err, r, MSG(DESCRIPTION_NOT_VALID_JSON, "its description is not valid JSON"));
        TRY(schema_add_plugin(c->schema, path, description, err));
        return worker_pool_learn(c->workers, path, description);
}

static int is_plugin(const struct dirent *d)
{
        return d->d_name[0] != '.' && str_ends_with(d->d_name, ".so");
}

static int list_plugins(const char *dir, StrList *ret, struct storaged_error *err)
{
        struct dirent **entries = NULL;
        int n = scandir(dir, &entries, is_plugin, alphasort);

        if (n < 0)
                return error_set(err, -errno,
                                 MSG(CANNOT_READ_PLUGIN_DIRECTORY, "can't read the plugin directory %s: %m"), dir);
        for (int i = 0; i < n; i++) {
                AUTO(freep) char *path = xasprintf("%s/%s", dir, entries[i]->d_name);

                strlist_append(ret, path);
                free(entries[i]);
        }
        free(entries);
        return 0;
}

/*
 * Loads the descriptions of all plugins with one worker process. If that fails, each plugin is tried in a process of
 * its own, and those that can't be used are ignored.
 */
static int load_plugins(Core *c, const DaemonOptions *o, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT, texts = STRLIST_INIT;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool has_all;
        int r = schema_set_plugin_dir(c->schema, o->plugin_dir);

        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(list_plugins(o->plugin_dir, &paths, err));
        if (paths.n == 0)
                return 0;
        has_all = paths.n > 1 && describe(o->worker_path, paths.items, paths.n, &texts, &ignored) >= 0;
        for (size_t i = 0; i < paths.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (add_plugin(c, o->worker_path, paths.items[i], has_all ? texts.items[i] : NULL, &why) < 0)
                        log_error("plugin %s can't be used: %s", paths.items[i], why.text);
                else
                        log_debug("plugin %s", paths.items[i]);
        }
        return 0;
}

/* --- reading storage.cfg and watching it for changes */

static void on_read(void *userdata, const struct storaged_error *err)
{
        Core *c = userdata;

        if (!err)
                return;
        log_error("%s", err->text);
        config_read_later(c);
}

static int on_config_event(sd_event_source *source, const struct inotify_event *event, void *userdata)
{
        Core *c = userdata;

        (void) source;
        background_tasks_notify(
                c, &(BackgroundEvent) { WAKE_ON_FILE, .path = event->len > 0 ? event->name : NULL, .is_local = true });
        if (event->len == 0 || str_eq(event->name, "storage.cfg"))
                config_read_begin(c, on_read, c);
        return 0;
}

/*
 * Tells whether this node should have a cluster file system. If so, an empty mount point must not be taken for a
 * configuration without storages and leases.
 */
static bool has_cluster_file_system(const Core *c)
{
        static const char *const databases[] = { "/var/lib/storaged/clusterfs/clusterfs.db",
                                                 "/var/lib/pve-cluster/config.db" };

        for (size_t i = 0; !c->is_passive && i < sizeof(databases) / sizeof(databases[0]); i++) {
                AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, databases[i]);

                if (fs_exists(path) > 0)
                        return true;
        }
        return mounts_is_fuse(c->paths.cluster) > 0;
}

/* If the cluster directory is or should be a FUSE file system, calls on it get a timeout from now on. This does not
 * block. */
static void enable_io_timeout(Core *c)
{
        if (!guard_covers(c->paths.cluster) && has_cluster_file_system(c) && guard_set(c->paths.cluster) < 0)
                log_error("out of memory: a cluster file system that hangs will block this daemon");
}

/*
 * Handles a change notification from the cluster file system. These notifications are needed because inotify does not
 * see the changes that other nodes make.
 */
static void on_cluster_change(void *userdata, const char *path)
{
        Core *c = userdata;

        file_cache_follow();
        if (!path)
                enable_io_timeout(c);
        if (!path || str_eq(path, "storage.cfg"))
                config_read_begin(c, on_read, c);
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_FILE, .path = path });
}

static int watch_cluster_directory(Core *c)
{
        AUTO(freep) char *socket = xasprintf("%s" WATCH_SOCKET, c->paths.root);

        /*
         * Watch the directory with inotify, because each write replaces storage.cfg with a new file. Skip this while
         * the file system does not answer; the watch in cluster/watch.c is enough then.
         */
        if (!c->is_late)
                TRY(sd_event_add_inotify(c->event, &c->config_watch, c->paths.cluster,
                                         IN_CLOSE_WRITE | IN_MOVED_TO | IN_DELETE | IN_MOVED_FROM, on_config_event, c));
        TRY(file_cache_open(c->paths.cluster, socket));
        return watch_new(&c->watch, c->paths.cluster, socket, c->event, on_cluster_change, c);
}

/*
 * Returns whether the cluster file system is read-only for lack of quorum. Nothing can change there meanwhile, so
 * requests skip the check for changes and fail without waiting for it. The first request after quorum returns sees any
 * changes.
 */
static bool is_read_only(const Core *c)
{
        return guard_covers(c->paths.config) && !c->is_config_unknown && !membership_is_quorate(c->members);
}

void daemon_freshen_storages(Core *c)
{
        if (!is_read_only(c))
                config_freshen(c);
}

void daemon_freshen(Core *c)
{
        membership_refresh(c->members);
        if (is_read_only(c))
                return;
        MODULES_NOTIFY(refresh_files, c);
        config_freshen(c);
}

unsigned daemon_count_unknown(const Core *c)
{
        return !membership_is_settled(c->members) + storage_table_count_unknown(c->storages);
}

bool daemon_has_joined(const Core *c)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        AUTO_JSON *members = NULL;
        size_t len = 0;
        int r;

        if (!membership_is_cluster(c->members))
                return true;
        if (!membership_is_settled(c->members) || !membership_is_quorate(c->members) || c->is_late)
                return false;
        path = xasprintf("%s/.members", c->paths.cluster);
        r = fs_glance_file(path, MEMBERS_FILE_MAX, &text, &len);
        if (r < 0)
                /* Without .members, this is a plain directory and no cluster file system, so it needs no quorum. */
                return r == -ENOENT;
        return json_parse(text, len, &members) >= 0 && json_get_int(json_get(members, "cluster"), "quorate", 0) == 1;
}

/* --- initializing and shutting down the daemon */

static int init_node(Core *c, const char *node)
{
        char name[256];

        if (!node) {
                if (gethostname(name, sizeof(name)) < 0)
                        return -errno;
                name[sizeof(name) - 1] = '\0';
                name[strcspn(name, ".")] = '\0';
                node = name;
        }
        c->node = xstrdup(node);
        return 0;
}

/* Reads the cluster's members. A passive core, which serves `pvesm` without a daemon, counts as a single node. */
static int init_members(Core *c)
{
        AUTO(freep) char *corosync = NULL, *shared = NULL;
        const char *conf[3] = { NULL };

        corosync = xasprintf("%s/etc/corosync/corosync.conf", c->paths.root);
        shared = xasprintf("%s/corosync.conf", c->paths.cluster);
        if (!c->is_passive) {
                conf[0] = corosync;
                conf[1] = shared;
        }
        return membership_new(&c->members, c->node, conf, c->event);
}

static int make_directories(Core *c, struct storaged_error *err)
{
        const struct {
                const char *path;
                mode_t mode;
        } rows[] = {
                { c->paths.cluster, 0755 }, { c->paths.priv, 0700 },  { c->paths.run, 0755 },
                { c->paths.lib, 0750 },     { c->paths.tasks, 0750 },
        };

        for (size_t i = c->is_late ? 2 : 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                int r = fs_mkdir_p(rows[i].path, rows[i].mode);

                bool is_refused = r == -EACCES || r == -EROFS || r == -EPERM;

                /*
                 * A cluster file system without quorum refuses mkdir. Ignore that, as the first write creates the
                 * directory later.
                 */
                if (is_refused && guard_covers(rows[i].path))
                        continue;
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_CREATE_DIRECTORY, "can't create the directory %s: %s"),
                                         rows[i].path, strerror(-r));
        }
        return 0;
}

/*
 * Checks whether the cluster file system answers. If it does not, the daemon starts without storages, and
 * daemon_on_cluster_answered() completes the start later.
 */
static void probe_cluster_directory(Core *c)
{
        FsSeen seen;
        int r;

        enable_io_timeout(c);
        if (c->is_passive || !guard_covers(c->paths.cluster))
                return;
        r = fs_look(c->paths.cluster, &seen);
        c->is_late = r == -ETIMEDOUT || r == -ENOTCONN;
        if (c->is_late)
                log_error("%s: %s; storaged starts without storages until the file system answers", c->paths.cluster,
                          fs_strerror(r));
}

void daemon_on_cluster_answered(Core *c)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        c->is_late = false;
        log_info("%s answers now; reading its storages", c->paths.cluster);
        if (make_directories(c, &err) < 0)
                log_error("%s", err.text);
        membership_refresh(c->members);
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_FILE });
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_READY });
}

static int take_root(Core *c, struct storaged_error *err)
{
        struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
        AUTO(freep) char *path = xasprintf("%s/storaged.lock", c->paths.run);

        c->root_lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (c->root_lock < 0)
                return error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), path);
        /* Use fcntl(2), not flock(2): a worker would share a flock between fork and exec. */
        if (fcntl(c->root_lock, F_SETLK, &lock) < 0)
                return error_set(err, -errno, "another storaged uses this root directory: %s is locked", path);
        fs_set_temporary_tag(c->node);
        if (!c->is_late)
                fs_remove_temporary(c->paths.config);
        return 0;
}

static bool have_all_nodes_release(void *core, const char *release)
{
        return !releases_find_before(core, release);
}

static int open_workers_and_logins(Core *c, const DaemonOptions *o)
{
        WorkerLimits limits = { o->max_workers, o->max_abandoned };

        TRY(worker_pool_new(&c->workers, c->event, o->worker_path, &limits));
        worker_pool_set_release_check(c->workers, have_all_nodes_release, c);
        TRY(access_open(c));
        TRY(cluster_files_open(c, (const ClusterFileType *const[]) { &storage_aliases_file, NULL }));
        return login_open(c, o->worker_path);
}

static int open_storages_and_modules(Core *c)
{
        TRY(storage_table_new(&c->storages, c));
        storage_table_sync(c->storages);
        TRY(proofs_new(&c->proofs));
        TRY(gather_new(&c->gather, c));
        TRY(streams_new(&c->streams, c));
        MODULE_EACH (module)
                if (module->open)
                        TRY(module->open(c));
        return 0;
}

static int open_all(Core *c, const DaemonOptions *o, struct storaged_error *err)
{
        int r;

        r = open_workers_and_logins(c, o);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        MODULE_EACH (module)
                if (module->init)
                        module->init(c);
        TRY(load_plugins(c, o, err));
        c->is_config_unknown = c->is_late;
        if (c->is_late)
                TRY(config_parse(c->schema, "", 0, &c->config));
        else
                TRY(config_reload(c, err));
        if (c->is_passive)
                return 0;
        TRY(cluster_locks_new(&c->locks, c->paths.cluster, c->paths.lib, c->node, c->event, err));
        if (schema_is_beside_pve(c->schema) && cluster_locks_share_with_pve(c->locks, c->paths.root) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        cluster_locks_set_membership(c->locks, c->members);
        cluster_locks_set_breakable(c->locks, volume_lock_is_breakable, c);
        if (o->lock_life_s > 0)
                cluster_locks_set_life(c->locks, o->lock_life_s);
        renamed_node_take_leases(c);
        TRY(task_store_new(&c->tasks, &c->paths, c->node, c->event, err));
        r = open_storages_and_modules(c);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(links_new(&c->links, c, o->listen, o->port, err));
        r = recovery_new(&c->recovery, c);
        if (r < 0)
                return error_set(err, r, "can't resume migrations: %s", strerror(-r));
        MODULE_EACH (module)
                if (module->start)
                        module->start(c);
        return 0;
}

/* Finds out where this daemon runs: its paths, its node's name, and its cluster. */
static int init_site(Core *c, const DaemonOptions *o)
{
        TRY(paths_init(&c->paths, o->root));
        probe_cluster_directory(c);
        TRY(init_node(c, o->node));
        TRY(schema_new(&c->schema));
        schema_set_beside_pve(c->schema, pve_is_host(c));
        log_set_filter(schema_is_beside_pve(c->schema) ? command_name_replace_in_place : NULL);
        return init_members(c);
}

int daemon_new(Core **ret, const DaemonOptions *o, sd_event *event, struct storaged_error *err)
{
        AUTO(daemon_freep) Core *c = xcalloc(1, sizeof(*c));
        int r;

        c->event = sd_event_ref(event);
        c->is_passive = o->is_passive;
        c->background_tasks = o->is_passive ? NULL : modules_get_background_tasks();
        c->gone_after_s = o->gone_after_s > 0 ? o->gone_after_s : GONE_AFTER_S;
        c->node_grace_s = o->node_grace_s;
        c->stall_wait_s = o->stall_wait_s;
        c->root_lock = -EBADF;
        c->start_usec = clock_usec(CLOCK_REALTIME);
        r = init_site(c, o);
        if (r < 0)
                return error_set(err, r, "can't start: %s", strerror(-r));
        if (!c->is_passive) {
                TRY(make_directories(c, err));
                TRY(take_root(c, err));
        }
        TRY(open_all(c, o, err));
        if (c->is_passive) {
                *ret = TAKE(c);
                return 0;
        }
        r = watch_cluster_directory(c);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_WATCH, "can't watch %s: %s"), c->paths.cluster, strerror(-r));
        background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_START });
        if (c->is_late)
                config_read_later(c);
        else
                background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_READY });
        *ret = TAKE(c);
        return 0;
}

/* Calls the shutdown function `stage` of each module. A module is called before the modules that it depends on. */
#define END_MODULES(stage, c)                                   \
        do {                                                    \
                for (size_t i = modules_count(); i-- > 0;)      \
                        if (modules_get_all()[i]->stage)        \
                                modules_get_all()[i]->stage(c); \
        } while (0)

Core *daemon_free(Core *c)
{
        bool is_hanging;

        if (!c)
                return NULL;
        free(c->containers);
        c->watch = watch_free(c->watch);
        file_cache_close();
        (void) sd_event_source_disable_unref(c->config_watch);
        c->is_stopping = true;
        task_store_begin_close(c->tasks);
        config_file_end(c);
        is_hanging = !aside_end(c);
        jobs_end(c);
        background_tasks_end(c);
        if (!is_hanging)
                MODULES_NOTIFY(after_clean_stop, c);
        if (c->locks)
                cluster_locks_stop(c->locks); /* ends all waits for locks */
        c->https_cert = https_cert_free(c->https_cert);
        END_MODULES(stop, c);
        (void) links_free(c->links); /* ends all waits for other nodes */
        END_MODULES(close, c);
        c->proofs = proofs_free(c->proofs);
        c->gather = gather_free(c->gather);
        json_object_put(TAKE(c->first_seen));
        c->streams = streams_free(c->streams);
        (void) storage_table_free(c->storages);
        c->storages = NULL;
        c->recovery = recovery_free(c->recovery); /* after all callbacks that may use it */
        (void) config_free(c->config);
        (void) task_store_free(c->tasks);
        END_MODULES(deinit, c);
        login_close(c);
        cluster_files_close(c);
        ignored_forget_all();
        (void) cluster_locks_free(c->locks);
        (void) membership_free(c->members);
        oneshot_drop_spare(c);
        (void) worker_pool_free(c->workers);
        (void) schema_free(c->schema);
        strlist_deinit(&c->fenced_storages);
        free(c->node);
        closep(&c->root_lock);
        if (!is_hanging) {
                paths_deinit(&c->paths);
                guard_end();
        }
        (void) sd_event_unref(c->event);
        free(c);
        return NULL;
}
