/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A <vmid>.conf is changed only by its own node, under the file lock that Proxmox VE's tools take there. */
#include "modules/guest-domain/switch.h"

#include <assert.h>
#include <fcntl.h>
#include <sys/file.h>
#include <systemd/sd-id128.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/guest-files.h"
#include "modules/guest/agent.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest/places.h"
#include "wire/config/guestconf.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define LOCK_RETRY_USEC (50 * USEC_PER_MSEC)

typedef struct Edit {
        uint32_t vmid;
        const GuestSwitch *pairs;
        size_t n;
        char node[GUEST_NODE_MAX];
        char *path, *text;
        size_t len;
        const char *vmgenid; /* the guest's new generation ID, or NULL */
} Edit;

static void edit_deinit(Edit *e)
{
        free(e->path);
        free(e->text);
}

bool guest_has_config(const Guest *g)
{
        return g->vmid > 0 || g->is_persistent;
}

static int read_conf(Core *c, void *data, struct storaged_error *err)
{
        const char *kind = NULL;
        Edit *e = data;
        int r = guests_find_node(&c->paths, GUESTS_READ, e->vmid, c->node, e->node, &kind);

        if (r >= 0)
                e->path = xasprintf("%s/nodes/%s/%s/%u.conf", c->paths.cluster, e->node, kind, e->vmid);
        if (r >= 0)
                r = fs_read_file(e->path, GUESTCONF_SIZE_MAX, &e->text, &e->len);
        if (r >= 0)
                r = guestconf_make_editable(&e->text, &e->len);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_CONFIG_GUEST, "can't read the configuration of guest %u: %s"),
                                 e->vmid, fs_strerror(r))
                     : 0;
}

static enum guest_names names_of(const Edit *e, const char *from, const char *to)
{
        enum guestconf_role old = guestconf_role(e->text, e->len, from), new = guestconf_role(e->text, e->len, to);

        if (new > old)
                return GUEST_NAMES_TO;
        return old == GUESTCONF_ABSENT ? GUEST_NAMES_NEITHER : GUEST_NAMES_FROM;
}

/* Replaces one volume in the configuration's text. Returns 1 if the text has changed. */
static int apply(Edit *e, const GuestSwitch *pair, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        enum guest_names names = names_of(e, pair->from, pair->to);
        enum guestconf_role role = guestconf_role(e->text, e->len, pair->from);
        GuestconfChange change = { pair->from, pair->to, pair->format,
                                   .in_snapshots = pair->with_snapshots || role == GUESTCONF_SNAPSHOT,
                                   .size = pair->size };

        if (names == GUEST_NAMES_NEITHER)
                return error_set(err, -ESTALE,
                                 MSG(CONFIG_GUEST_NAMES_NEITHER_NOR,
                                     "the configuration of guest %u names neither '%s' nor '%s'"),
                                 e->vmid, pair->from, pair->to);
        if (names == GUEST_NAMES_TO && role != GUESTCONF_UNUSED)
                return 0;
        /*
         * Remove the unusedN entry that Proxmox VE's move leaves for the old volume. Otherwise the entry would remain
         * after that volume is deleted.
         */
        if (names == GUEST_NAMES_TO)
                change = (GuestconfChange) { .from = pair->from };
        if (guestconf_replace(e->text, e->len, &change, &b) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (b.len == e->len && memcmp(b.data, e->text, b.len) == 0)
                return 0;
        free(e->text);
        e->len = b.len;
        e->text = strbuf_take(&b);
        return 1;
}

static int rewrite(Core *c, void *data, struct storaged_error *err)
{
        AUTO(guest_deinit) Guest conf = { 0 };
        bool is_changed = false;
        Edit *e = data;
        int r = TRY(read_conf(c, e, err));

        for (size_t i = 0; r >= 0 && i < e->n; i++) {
                r = apply(e, &e->pairs[i], err);
                is_changed |= r > 0;
        }
        if (r >= 0 && e->vmgenid)
                is_changed |= guestconf_set_vmgenid(e->text, e->len, e->vmgenid);
        if (r < 0 || !is_changed)
                return r;
        if (!str_eq(e->node, c->node))
                return error_set(err, -EBUSY,
                                 MSG(GUEST_BELONGS_NODE, "guest %u belongs to node %s: run the command there"), e->vmid,
                                 e->node);
        r = guestconf_read(e->text, e->len, &conf);
        if (r >= 0 && conf.lock)
                return error_set(err, -EBUSY,
                                 MSG(GUEST_LOCKED_TRY_AGAIN_WHEN_ENDED,
                                     "guest %u is locked (%s): try again when that has ended"),
                                 e->vmid, conf.lock);
        if (r >= 0)
                r = fs_write_atomic(e->path, e->text, e->len, 0640);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), e->path, fs_strerror(r)) : 0;
}

int job_guest_renew_vmgenid(Job *j, const Guest *g, struct storaged_error *err)
{
        char text[SD_ID128_UUID_STRING_MAX];
        AUTO(edit_deinit) Edit e = { .vmid = (unsigned) g->vmid, .vmgenid = text };
        sd_id128_t id;
        const int r = sd_id128_randomize(&id);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_IDENTITY, "can't create an identity: %s"), strerror(-r));
        (void) sd_id128_to_uuid_string(id, text);
        return job_in_io_thread(j, rewrite, &e, err);
}

int job_guest_lock(Job *j, const Guest *g, int *ret_fd, struct storaged_error *err)
{
        const char *root = job_get_core(j)->paths.root;
        unsigned vmid = (unsigned) g->vmid;
        uint64_t deadline = now_usec() + LOCK_WAIT_BRIEF_USEC;
        AUTO(freep) char *path = NULL;
        AUTO(closep) int fd = -EBADF;

        if (g->is_container)
                path = xasprintf("%s/run/lock/lxc/pve-config-%u.lock", root, vmid);
        else
                path = xasprintf("%s/run/lock/qemu-server/lock-%u.conf", root, vmid);
        fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0644);
        if (fd < 0) /* without Proxmox VE there is no such directory */
                return errno == ENOENT ? 0 : error_set(err, -errno, MSG(CANNOT_OPEN, "can't open %s: %m"), path);
        while (flock(fd, LOCK_EX | LOCK_NB) < 0)
                TRY(now_usec() < deadline
                            ? job_sleep(j, LOCK_RETRY_USEC, err)
                            : error_set(err, -EBUSY,
                                        MSG(GUEST_LOCKED_TASK_PVE,
                                            "guest %u is locked by a task of Proxmox VE: try again later"),
                                        vmid));
        *ret_fd = TAKE_FD(fd);
        return 0;
}

/* --- reading and changing the definition of a libvirt guest */

int job_guest_domain(Job *j, const Guest *g, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j));
        int r = args ? job_agent(j, AGENT_LIBVIRT, "describe", g, args, ret, err)
                     : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        return r == -ESRCH ? 0 : r;
}

int job_guest_lock_definitions(Job *j, ClusterLock **ret, struct storaged_error *err)
{
        return job_lock(j, "libvirt-define", true, 12 * LOCK_WAIT_BRIEF_USEC, ret, err);
}

static int switch_domain(Job *j, const Guest *g, const GuestSwitch *pairs, size_t n, struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j));
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        assert(g->is_persistent);
        for (size_t i = 0; i < n; i++) {
                json_object *row = json_push_object(json_ensure(args, "pairs", json_array));

                JSON_SET(row, J_STRING("from", pairs[i].from), J_STRING("to", pairs[i].to),
                         J_STRING("path", pairs[i].to_path), J_STRING("format", pairs[i].format));
        }
        TRY(job_guest_lock_definitions(j, &lock, err));
        TRY(job_agent(j, AGENT_LIBVIRT, "switch", g, args, NULL, err));
        /* Publish the definition at once, or a failover would start the guest from the old volume. */
        return job_definition_publish(j, g->name ?: g->id, err);
}

static bool is_defined_with(const Guest *domain, const char *volid)
{
        const DiskRef *drive = guest_find_drive(domain, volid);

        GUEST_EACH_DISK_REF (n, domain) {
                bool is_current_nvram = n->role == DISK_REF_NVRAM && n->is_configured && !n->is_in_snapshot;

                if (is_current_nvram && disk_ref_has_id(n, volid))
                        return true;
        }
        return drive && drive->is_configured;
}

static int which_in_domain(Job *j, const Guest *g, const char *from, const char *to, enum guest_names *ret,
                           struct storaged_error *err)
{
        AUTO(guest_deinit) Guest domain = { 0 };
        AUTO_JSON *answer = NULL;

        TRY(job_guest_domain(j, g, &answer, err));
        if (guest_from_json(answer, &domain) < 0)
                return error_oom(err);
        if (is_defined_with(&domain, from))
                *ret = GUEST_NAMES_FROM;
        else
                *ret = is_defined_with(&domain, to) ? GUEST_NAMES_TO : GUEST_NAMES_NEITHER;
        return 0;
}

/* --- switching volumes in the configuration of any kind of guest */

int job_guest_switch_locked(Job *j, const Guest *g, const GuestSwitch *pairs, size_t n, struct storaged_error *err)
{
        AUTO(edit_deinit) Edit e = { .vmid = (uint32_t) g->vmid, .pairs = pairs, .n = n };

        if (!guest_has_config(g))
                return 0;
        return e.vmid == 0 ? switch_domain(j, g, pairs, n, err) : job_in_io_thread(j, rewrite, &e, err);
}

int job_guest_switch(Job *j, const Guest *g, const GuestSwitch *pairs, size_t n, struct storaged_error *err)
{
        AUTO(closep) int lock = -EBADF;
        if (g->vmid > 0)
                TRY(job_guest_lock(j, g, &lock, err));
        return job_guest_switch_locked(j, g, pairs, n, err);
}

int job_guest_which(Job *j, const Guest *g, const char *from, const char *to, enum guest_names *ret,
                    struct storaged_error *err)
{
        AUTO(edit_deinit) Edit e = { .vmid = (uint32_t) g->vmid };
        int r;

        if (e.vmid == 0 && guest_has_config(g))
                return which_in_domain(j, g, from, to, ret, err);
        r = guest_has_config(g) ? job_in_io_thread(j, read_conf, &e, err) : -ENOENT;
        if (r < 0 && r != -ENOENT)
                return r;
        *ret = r < 0 ? GUEST_NAMES_NEITHER : names_of(&e, from, to);
        return 0;
}
