/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects and clears lockspaces that sanlock has left without lvmlockd noticing.
 *
 * When sanlock can't renew its lease, it leaves the lockspace, and tells only the processes that hold a lock there. So
 * on a node without active volumes, lvmlockd still considers the lockspace started. Every lock then fails, and
 * `vgchange --lock-start` does nothing. That command's result is no help either, because it reports success even if the
 * start fails.
 */
#include "common-lvm/sanlock.h"

#include <errno.h>
#include <poll.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "common-lvm/dm.h"
#include "common-lvm/lockd.h"

#define TOOL_MS 2000
#define PAUSE_MSEC 250 /* we poll, because lvmlockd sends no notifications */
#define FORGET_S 10

/*
 * `sanlock client gets` prints lines of the form "s lvm_VG:HOST-ID:PATH:OFFSET". "ADD" or "REM" follows while sanlock
 * joins or leaves the lockspace.
 */
int sanlock_list_groups(const struct storaged_host *host, StrList *ret)
{
        const char *argv[] = { "sanlock", "client", "gets", NULL };
        const struct storaged_proc proc = { sizeof(proc), argv, .stdin_fd = -1, .stdout_fd = -1,
                                            .deadline_ms = TOOL_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        int r = -EHOSTDOWN;

        if (host && host->proc_run(host->handle, &proc, &result, &ignored) >= 0 && result.status == 0)
                r = strlist_split(&lines, result.out ?: "", "\n");
        free(result.out);
        for (size_t i = 0; r >= 0 && i < lines.n; i++) {
                const char *vg = str_skip(lines.items[i], "s lvm_");

                if (vg && !strstr(vg, " ADD") && !strstr(vg, " REM"))
                        TRY(strlist_add(ret, vg, strcspn(vg, ":")));
        }
        return r;
}

bool sanlock_has_dropped(const struct storaged_host *host, const char *vg)
{
        AUTO(strlist_deinit) StrList joined = STRLIST_INIT;

        return sanlock_list_groups(host, &joined) >= 0 && !strlist_has(&joined, vg) &&
               lockd_try_lock(vg) == LOCKD_FAILED;
}

/*
 * Retries the volume group's lock while lvmlockd returns the transient answer given in `passing`, for at most `wait_s`
 * seconds. Returns the last answer.
 */
static enum lockd_answer wait_while(const char *vg, enum lockd_answer passing, unsigned wait_s)
{
        uint64_t end = now_usec() + wait_s * USEC_PER_SEC;
        enum lockd_answer answer;

        while ((answer = lockd_try_lock(vg)) == passing && now_usec() < end)
                (void) poll(NULL, 0, PAUSE_MSEC);
        return answer;
}

static int count_live(void *n, const char *lv, const DmDevice *d)
{
        *(size_t *) n += !d->is_error && !str_eq(lv, LVMLOCK);
        return 0;
}

int sanlock_forget_dropped(const struct storaged_host *host, const char *vg, struct storaged_error *err)
{
        size_t n_live = 0;

        if (!sanlock_has_dropped(host, vg))
                return 0;
        TRY(dm_each(vg, "", count_live, &n_live, err));
        if (n_live > 0)
                return error_set(err, -EBUSY,
                                 MSG(VG_LOST_LOCKS_NODE_WHERE_VOLUMES,
                                     "volume group %s has lost its locks on node %s, where %zu of its volumes are "
                                     "active: stop their guests, and run `pvesm vg cut-off %s`"),
                                 vg, host->node, n_live, vg);
        host->log(host->handle, STORAGED_LOG_WARNING,
                  "sanlock has left the lockspace of volume group %s: joining it again", vg);
        TRY(lockd_drop(vg, err));
        (void) wait_while(vg, LOCKD_FAILED, FORGET_S);
        return 0;
}

int sanlock_wait_ready(const struct storaged_host *host, const char *vg, unsigned wait_s, struct storaged_error *err)
{
        enum lockd_answer answer = lockd_try_lock(vg);

        if (answer == LOCKD_STARTING) {
                (void) host->progress(host->handle, 0, 0); /* restarts the daemon's timeout */
                answer = wait_while(vg, LOCKD_STARTING, wait_s);
        }
        if (answer == LOCKD_STARTING)
                return error_set(
                        err, -ETIMEDOUT,
                        MSG(LOCKS_VG_STARTING,
                            "the locks of volume group %s are starting; after a crash, sanlock may need three minutes"),
                        vg);
        if (answer == LOCKD_STOPPED || (answer == LOCKD_FAILED && sanlock_has_dropped(host, vg)))
                return error_set(err, -ENOLCK,
                                 MSG(LOCKS_VG_NOT_START,
                                     "the locks of volume group %s did not start: check that this node can write to "
                                     "its LUNs and has a host id of its own; `sanlock client log_dump` has the reason"),
                                 vg);
        return 0;
}
