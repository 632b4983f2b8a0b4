/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Controls libvirt's domains by calls to storaged-libvirt, which handles them in helpers/guest/libvirt/lifecycle.c. */
#include "modules/guest/domain/domain.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "core/module.h"
#include "modules/guest/agent.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define KEPT_SUFFIX ".storaged"
#define NS_PER_S UINT64_C(1000000000)

static const char *const ends[] = {
        [DOMAIN_END_SHUTDOWN] = "shutdown", [DOMAIN_END_DESTROYED] = "destroyed", [DOMAIN_END_CRASHED] = "crashed",
        [DOMAIN_END_MIGRATED] = "migrated", [DOMAIN_END_SAVED] = "saved",
};

static const JsonField domain_fields[] = {
        JSON_STRING(Domain, uuid, "uuid", JSON_REQUIRED),
        JSON_STRING(Domain, xml, "xml"),
        JSON_STRING(Domain, native_xml, "native-xml"),
        JSON_BOOL(Domain, is_active, "active", JSON_REQUIRED),
        JSON_BOOL(Domain, is_running, "running"),
        JSON_BOOL(Domain, is_persistent, "persistent"),
        JSON_BOOL(Domain, has_autostart, "autostart"),
        JSON_ENUM(Domain, end, "end", ends),
        JSON_UINT(Domain, memory, "memory"),
        { 0 },
};

void domain_deinit(Domain *d)
{
        json_struct_deinit(domain_fields, d);
}

static char *name_file(const Core *c, const char *top, const char *name, const char *suffix)
{
        return xasprintf("%s/%s/libvirt/qemu/%s.xml%s", c->paths.root, top, name, suffix);
}

/* Returns the mtime that domain_keep_time() has kept, or 0 if there is none, or if the disks have changed since. */
static uint64_t find_kept_time(const Core *c, const char *name)
{
        AUTO(freep) char *path = name_file(c, "etc", name, KEPT_SUFFIX), *before = NULL, *now = NULL;
        AUTO(domain_disks_deinit) DomainDisks old = { 0 }, present = { 0 };
        FsSeen seen = { 0 };

        if (fs_look(path, &seen) < 0 || fs_read_file(path, DOMAIN_STATUS_MAX, &before, NULL) < 0)
                return 0;
        now = domain_read_file(c, "etc", name);
        alloc_check(domain_xml_read_disks(before, &old) >= 0 && domain_xml_read_disks(now ?: "", &present) >= 0);
        return str_eq(old.uuid, present.uuid) && domain_disks_are_same(&old, &present) ? seen.mtime_ns : 0;
}

FsSeen domain_query(const Core *c, const char *top, const char *name)
{
        AUTO(freep) char *path = name_file(c, top, name, "");
        FsSeen seen = { 0 };

        (void) fs_look(path, &seen);
        const uint64_t kept_ns = seen.inode != 0 && str_eq(top, "etc") ? find_kept_time(c, name) : 0;
        if (kept_ns > 0)
                seen.mtime_ns = kept_ns;
        return seen;
}

/* libvirt replaces the file by a new one, so a hard link keeps the old one, also across a crash. */
int domain_keep_time(const Core *c, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *path = name_file(c, "etc", name, ""), *kept = name_file(c, "etc", name, KEPT_SUFFIX);

        domain_restore_time(c, name);
        if (link(path, kept) < 0)
                return error_set(err, -errno, MSG(CANNOT_CREATE, "can't create %s: %s"), kept, strerror(errno));
        return 0;
}

bool domain_has_kept_time(const Core *c, const char *name)
{
        AUTO(freep) char *kept = name_file(c, "etc", name, KEPT_SUFFIX);

        return fs_exists(kept) > 0;
}

void domain_restore_time(const Core *c, const char *name)
{
        AUTO(freep) char *path = name_file(c, "etc", name, ""), *kept = name_file(c, "etc", name, KEPT_SUFFIX);
        const uint64_t ns = find_kept_time(c, name);
        const struct timespec times[] = { { .tv_nsec = UTIME_OMIT },
                                          { (time_t) (ns / NS_PER_S), (long) (ns % NS_PER_S) } };

        /* After a failure the link stays, and domain_query() keeps using it. */
        if (ns == 0 || utimensat(AT_FDCWD, path, times, 0) == 0)
                (void) unlink(kept);
}

FsSeen domain_query_history(const Core *c, const char *folder, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s/var/lib/libvirt/qemu/%s/%s", c->paths.root, folder, name);
        FsSeen seen = { 0 };

        (void) fs_look(path, &seen);
        return seen;
}

FsSeen domain_query_all(const Core *c, const char *name)
{
        static const char *const folders[] = { "snapshot", "checkpoint" };
        FsSeen all = domain_query(c, "etc", name);

        for (size_t i = 0; all.inode != 0 && i < ELEMENTSOF(folders); i++)
                all.mtime_ns += domain_query_history(c, folders[i], name).mtime_ns;
        return all;
}

int domain_list_names(const Core *c, const char *top, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = xasprintf("%s/%s/libvirt/qemu", c->paths.root, top);
        int r = fs_list_dir(dir, &files);

        VEC_EACH (file, &files)
                if (r >= 0 && str_ends_with(*file, ".xml"))
                        r = strlist_add(ret, *file, strlen(*file) - strlen(".xml"));
        return r < 0 && r != -ENOENT ? error_set(err, r, "can't list /%s/libvirt/qemu: %s", top, strerror(-r)) : 0;
}

char *domain_read_file(const Core *c, const char *top, const char *name)
{
        AUTO(freep) char *path = name_file(c, top, name, "");
        char *xml = NULL;

        (void) fs_read_file(path, DOMAIN_STATUS_MAX, &xml, NULL);
        return xml;
}

void domain_read_uuid(const Core *c, const char *name, char ret[static DOMAIN_UUID_SIZE])
{
        AUTO(freep) char *xml = domain_read_file(c, "etc", name);

        domain_xml_read_uuid(xml, ret);
}

char *domain_find_name(const Core *c, const char *uuid)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) domain_list_names(c, "etc", &names, NULL);
        VEC_EACH (name, &names) {
                AUTO(freep) char *xml = domain_read_file(c, "etc", *name);
                char found[DOMAIN_UUID_SIZE];

                domain_xml_read_uuid(xml, found);
                if (found[0] && str_eq(found, uuid))
                        return xstrdup(*name);
        }
        return NULL;
}

char *domain_find_status(const Core *c, const char *text)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) domain_list_names(c, "run", &names, NULL);
        VEC_EACH (name, &names) {
                AUTO(freep) char *status = domain_read_file(c, "run", *name);

                if (status && strstr(status, text))
                        return TAKE(status);
        }
        return NULL;
}

char *domain_find_status_of(const Core *c, const char *uuid)
{
        AUTO(freep) char *element = xasprintf("<uuid>%s</uuid>", uuid);

        return domain_find_status(c, element);
}

bool domain_is_staying(const Core *c, const char *uuid)
{
        AUTO(freep) char *status = domain_find_status_of(c, uuid);

        return status && !strstr(status, "async='migration out'");
}

static bool has_hook_file(const Core *c, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s/etc/libvirt/hooks/%s", c->paths.root, name);

        return access(path, F_OK) == 0;
}

bool domain_has_managed_save(const Core *c, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s/var/lib/libvirt/qemu/save/%s.save", c->paths.root, name);

        return fs_exists(path) > 0;
}

bool domain_has_hook(const Core *c)
{
        return has_hook_file(c, "qemu") || has_hook_file(c, "qemu.d/storaged");
}

static char *escape(const char *name)
{
        static const char special[] = "&<>'\"", *const entities[] = { "&amp;", "&lt;", "&gt;", "&apos;", "&quot;" };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        for (const char *c = name; *c; c++) {
                if (strchr(special, *c))
                        strbuf_adds(&b, entities[strchr(special, *c) - special]);
                else
                        strbuf_addc(&b, *c);
        }
        alloc_check(strbuf_error(&b) >= 0);
        return xstrdup(b.data ?: "");
}

/* Returns the path of a domain's pid file. Some releases of libvirt escape the name in it as they do in XML. */
static char *find_pid_file(const Core *c, const char *name)
{
        AUTO(freep) char *escaped = escape(name);
        AUTO(freep) char *path = xasprintf("%s/run/libvirt/qemu/%s.pid", c->paths.root, escaped);

        if (str_eq(escaped, name) || fs_exists(path) != 0)
                return TAKE(path);
        return xasprintf("%s/run/libvirt/qemu/%s.pid", c->paths.root, name);
}

/*
 * Reads the process id of the domain's QEMU from its pid file. QEMU inherits a lock on that file, so a stale file is
 * recognized and can't name the wrong process.
 */
int domain_read_pid(const Core *c, const char *name, pid_t *ret, struct storaged_error *err)
{
        struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
        AUTO(freep) char *path = find_pid_file(c, name);
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);

        if (fd < 0 ? errno != ENOENT : fcntl(fd, F_GETLK, &lock) < 0)
                return error_set(err, -errno, "can't tell whether guest %s runs: %s: %m", name, path);
        *ret = fd >= 0 && lock.l_type != F_UNLCK ? lock.l_pid : 0;
        return 0;
}

bool domain_may_start_later(int code)
{
        return code == -ETIMEDOUT || code == -EAGAIN || code == -EROFS || code == -ESTALE;
}

int job_domain_call(Job *j, const char *op, const char *name, json_object *args, json_object **ret,
                    struct storaged_error *err)
{
        AUTO_JSON *all = args ? json_object_get(args) : json_empty_object();
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *keyrings = NULL;
        int r;

        keyrings = xasprintf("%s/priv/ceph", job_get_core(j)->paths.cluster);
        JSON_SET(all, J_STRING("keyrings", keyrings), J_STRING("name", name));
        r = job_agent(j, AGENT_LIBVIRT, op, NULL, all, ret, name ? &why : err);
        return r < 0 && name
                       ? error_set_about(err, r, ABOUT(.guest = name), MSG(ON_GUEST, "guest %s: %s"), name, why.text)
                       : r;
}

static int fetch(Job *j, const char *op, const char *name, Domain *ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        int r = job_domain_call(j, op, name, NULL, &answer, err);

        domain_deinit(ret);
        if (r < 0)
                return r;
        return json_struct_read(domain_fields, answer, ret, err);
}

int job_domain_get(Job *j, const char *name, Domain *ret, struct storaged_error *err)
{
        return fetch(j, "domain-get", name, ret, err);
}

int job_domain_read(Job *j, const char *name, Domain *ret, struct storaged_error *err)
{
        return fetch(j, "domain-read", name, ret, err);
}

int job_domain_do(Job *j, const char *name, enum domain_action action, struct storaged_error *err)
{
        static const char *const ops[] = {
                [DOMAIN_SHUTDOWN] = "domain-shutdown",           [DOMAIN_KILL] = "domain-kill",

                [DOMAIN_UNDEFINE] = "domain-undefine",           [DOMAIN_AUTOSTART_ON] = "domain-autostart-on",
                [DOMAIN_AUTOSTART_OFF] = "domain-autostart-off",
        };

        if (action == DOMAIN_SHUTDOWN)
                MODULES_NOTIFY(yield_backup, j, name, GUEST_WILL_SHUT_DOWN);
        else if (action == DOMAIN_KILL || action == DOMAIN_UNDEFINE)
                MODULES_NOTIFY(yield_backup, j, name, GUEST_WILL_END);
        return job_domain_call(j, ops[action], name, NULL, NULL, err);
}

int job_domain_define(Job *j, const char *xml, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        JSON_SET(args, J_STRING("xml", xml));
        return job_domain_call(j, "domain-define", NULL, args, NULL, err);
}

int job_domain_lock_disks(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err)
{
        char lock[64];
        int r;

        (void) snprintf(lock, sizeof(lock), "disks-%s", g->uuid ?: "");
        r = job_lock(j, lock, true, LOCK_WAIT_USEC, ret, err);
        if (r == -ETIMEDOUT)
                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                                       MSG(TASK_WORKS_ON_GUEST_DISKS,
                                           "another task is working on the disks of guest %s: see `pvesm task list`"),
                                       g->id);
        return r;
}
