/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes leftover writer locks. A node holds a writer lock while it changes the metadata of a shared volume group. The
 * lock is left over if its worker was killed, had no quorum when it finished, or died with its node. The lock's file is
 * named GROUP@NODE, so removing one node's lock never removes another node's.
 */
#include "modules/san/vg/vg-writers.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/record.h"
#include "core/nodes/nodes.h"
#include "core/record-kinds.h"
#include "core/storage/storage.h"
#include "core/volume/held.h"
#include "modules/fencing/auto-fence.h"

#define DELAY_USEC (2 * USEC_PER_SEC) /* most writer locks are released within this time */
#define FENCE_PAUSE_USEC (15 * USEC_PER_SEC)

typedef struct Writer {
        char name[NAME_MAX + 1];
        const char *node;
        StrList storages; /* the storages on the locked volume group */
        /* The volumes whose leases the lock's node held, before any failover has taken them over. */
        StrList held;
        uint64_t lost_usec;  /* when the node was lost; `held` is valid only for this outage */
        uint64_t fence_usec; /* the earliest time for the next attempt to fence the node */
        /* One of the storages has thin disks. They can't grow while the lock remains, so their guests will pause. */
        bool is_thin;
        bool was_left;    /* this node's own writer lock was left over, and has just been removed */
        bool is_physical; /* the lock's node is a physical machine */
} Writer;

static void writer_free(void *data)
{
        Writer *m = data;

        strlist_deinit(&m->storages);
        strlist_deinit(&m->held);
        free(m);
}

bool vg_writer_is_gone(enum proof proof, bool is_physical)
{
        return proof != PROOF_NONE && (proof != PROOF_WATCHDOG || is_physical);
}

static int list_writer_locks(Core *c, void *names, struct storaged_error *err)
{
        return record_list_names(&c->paths, &vg_writer_record_kind, names, err);
}

/*
 * Removes this node's writer lock, unless a worker is using it. No worker can begin a change while we have the flock.
 */
static int remove_own(Core *c, void *data, struct storaged_error *err)
{
        Writer *m = data;
        AUTO(freep) char *dir = NULL, *path = NULL;
        AUTO(closep) int fd = -EBADF;

        if (record_directory(&c->paths, &local_vg_writer_record_kind, &dir) < 0 ||
            record_path(&c->paths, &local_vg_writer_record_kind, m->name, &path) < 0)
                return error_oom(err);
        (void) mkdir(dir, 0700); /* if this fails, the open() below reports an error */
        fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
        if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
                return errno == EWOULDBLOCK
                               ? 0
                               : error_set(err, -errno, MSG(CANNOT_LOCK, "can't lock %s: %s"), path, strerror(errno));
        m->was_left = record_exists(&c->paths, &vg_writer_record_kind, m->name) != 0;
        return record_remove(&c->paths, &vg_writer_record_kind, m->name, FENCE_NONE, err);
}

/* The writer lock is an empty file only if its node is known to be a physical machine. */
static int read_lock(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *mark = NULL;
        Writer *m = data;
        struct stat st;

        (void) err;
        m->is_physical = record_path(&c->paths, &vg_writer_record_kind, m->name, &mark) >= 0 && stat(mark, &st) == 0 &&
                         st.st_size == 0;
        return 0;
}

static void find_storages(const Config *config, Writer *m)
{
        strlist_deinit(&m->storages);
        m->is_thin = false;
        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];
                const char *vg = storage_get_volume_group(s);

                if (!vg || str_skip(m->name, vg) != m->node - 1)
                        continue;
                m->is_thin |= storage_is_thin(s);
                strlist_append(&m->storages, s->id);
        }
}

/*
 * Cleans up after a dead writer on this node. It may have died while LVM had a device suspended, so its storages are
 * activated again, which resumes the device.
 */
static int recover_own(Job *j, Writer *m, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        TRY(job_in_io_thread(j, remove_own, m, err));
        if (!m->was_left)
                return 0;
        m->was_left = false;
        find_storages(c->config, m);
        for (size_t i = 0; i < m->storages.n; i++)
                storage_clean_up(c, m->storages.items[i]);
        return 0;
}

static int remember_held(Job *j, Writer *m, struct storaged_error *err)
{
        const Member *member = membership_find(job_get_core(j)->members, m->node);
        uint64_t lost_usec = member ? member->gone_usec : 0;
        int r;

        if (lost_usec == m->lost_usec)
                return 0;
        strlist_deinit(&m->held);
        r = TRY(lost_usec > 0 ? job_held_volumes(j, m->node, &m->held, err) : 0);
        m->lost_usec = lost_usec;
        return r;
}

static int fence_for_guests(Job *j, Writer *m, struct storaged_error *err)
{
        if (!m->is_thin || now_usec() < m->fence_usec)
                return 0;
        m->fence_usec = now_usec() + FENCE_PAUSE_USEC;
        return job_fence_if_silent(j, m->node, &m->storages, err);
}

/* Returns 1 if the lock's node can't finish its change. All storages on a volume group share its LUNs, and its fence.
 */
static int is_writer_gone(Job *j, const Writer *m, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        const bool is_former_member = membership_is_cluster(c->members) && !membership_find(c->members, m->node) &&
                                      node_check_no_member(c, m->node, &ignored) == 0;
        ProofQuestion q = { m->node, "", is_former_member ? WORD_OFF : WORD_NONE, .held = &m->held };
        size_t i = 0;

        do {
                enum proof proof;

                if (i < m->storages.n)
                        q.storage = m->storages.items[i];
                proof = (enum proof) TRY(job_proof_find(j, &q, err));
                if (vg_writer_is_gone(proof, m->is_physical))
                        return 1;
        } while (++i < m->storages.n);
        return 0;
}

static int recover_other(Job *j, Writer *m, struct storaged_error *err)
{
        find_storages(job_get_core(j)->config, m);
        TRY(remember_held(j, m, err));
        TRY(job_in_io_thread(j, read_lock, m, err));
        if (!TRY(is_writer_gone(j, m, err)))
                return fence_for_guests(j, m, err);
        log_warning("node '%s' can no longer finish its change of a volume group; removing its mark %s", m->node,
                    m->name);
        return job_record_remove(j, &vg_writer_record_kind, m->name, NULL, err);
}

static int follow(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Core *c = job_get_core(j);
        Writer *m = data;
        int r = TRY(membership_is_quorate(c->members) ? job_in_io_thread(j, list_writer_locks, &names, err) : 0);

        if (!strlist_has(&names, m->name))
                return r;
        TRY(str_eq(m->node, c->node) ? recover_own(j, m, err) : recover_other(j, m, err));
        return BACKGROUND_E_AGAIN;
}

static const BackgroundTask writer_background_task = {
        .name = "vg-writer",
        .run = follow,
        .free_data = writer_free,
        .retry_first_usec = DELAY_USEC,
        .retry_max_usec = DELAY_USEC,
        .failure = "can't clean up after the change %s of a volume group",
};

static int add_writer(Core *c, const char *name, struct storaged_error *err)
{
        Writer *m = xcalloc(1, sizeof(*m));

        (void) snprintf(m->name, sizeof(m->name), "%s", name);
        m->node = strchrnul(m->name, '@') + 1;
        return background_task_add(c, &writer_background_task, name, m) == -ENOMEM ? error_oom(err) : 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        Core *c = job_get_core(j);

        (void) data;
        if (!membership_is_quorate(c->members))
                return 0;
        TRY(job_in_io_thread(j, list_writer_locks, &names, err));
        for (size_t i = 0; i < names.n; i++)
                if (strchr(names.items[i], '@') && !background_task_has(c, &writer_background_task, names.items[i]))
                        TRY(add_writer(c, names.items[i], err));
        return names.n > 0 ? BACKGROUND_E_AGAIN : 0;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        for (size_t i = 0; c->config && i < c->config->n_storages; i++)
                if (c->config->storages[i]->is_shared && storage_get_volume_group(c->config->storages[i]))
                        background_task_schedule(c, &vg_writers_background_task, DELAY_USEC);
}

const BackgroundTask vg_writers_background_task = {
        .name = "vg-writers",
        .wake_on = WAKE_ON_READY | WAKE_ON_CONFIG | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/vg-writers*"),
        .on_event = on_event,
        .run = run,
        .retry_first_usec = DELAY_USEC,
        .retry_max_usec = DELAY_USEC,
        .failure = "can't clean up after a change of a volume group",
};
