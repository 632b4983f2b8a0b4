/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/monitor/notify-file.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/cluster-file.h"
#include "core/config/foreign.h"
#include "core/nodes/everywhere.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/state.h"

#define PROXMOX_TARGET "proxmox-ve"
#define PROXMOX_SCRIPT "/usr/share/storaged/pve-notify"

static const ClusterFileType notify_file = { .name = NOTIFY_FILE, .lock = "storaged-notifications" };

/* Returns the script that passes alarms on to Proxmox VE, or NULL if the package storaged-pve is not installed. */
static char *find_proxmox_script(const Core *c)
{
        AUTO(freep) char *path = NULL;

        if (!schema_is_beside_pve(c->schema))
                return NULL;
        path = xasprintf("%s" PROXMOX_SCRIPT, c->paths.root);
        return access(path, X_OK) == 0 ? TAKE(path) : NULL;
}

static int take_text(Monitor *m, const char *text, size_t len, struct storaged_error *err)
{
        AUTO(freep) char *script = find_proxmox_script(m->core);
        NotifyConfig config;
        int r = notify_config_parse(text, len, &config);

        if (r >= 0 && script)
                notify_config_add_builtin(&config, PROXMOX_TARGET, script);
        if (r < 0)
                return error_set(err, r, "can't read notifications.cfg: %s", strerror(-r));
        ignored_report(NOTIFY_FILE, &config.ignored);
        notify_config_deinit(&m->config);
        m->config = config;
        m->is_config_known = true;
        return 0;
}

int job_notify_file_read(Job *j, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        if (job_get_core(j)->is_stopping) /* a file system that hangs must not delay the stop */
                return error_set(err, -ECANCELED, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        TRY(job_read_file(j, &notify_file, &text, &len, err));
        return take_text(health_module_state(job_get_core(j))->monitor, text, len, err);
}

/*
 * Ignores the nodes' answers to the notice that the file has changed. A node that does not answer reads the file when
 * it starts or rejoins.
 */
static void on_told(void *userdata, const NodeAnswer *answers, size_t n)
{
        (void) userdata, (void) answers, (void) n;
}

typedef struct Change {
        const NotifyEdit *edit;
        StrBuf *result;
} Change;

static int apply_change(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const Change *change = data;

        (void) j;
        TRY(notify_edit_apply(change->edit, text, len, to, err));
        strbuf_add(change->result, to->data, to->len);
        return strbuf_error(change->result);
}

int job_notify_file_edit(Job *j, const NotifyEdit *edit, struct storaged_error *err)
{
        const EverywhereCall tell = { .method = "POST", .path = "/monitor/check", .fn = on_told };
        AUTO(strbuf_deinit) StrBuf new = STRBUF_INIT;
        Core *c = job_get_core(j);
        int r = TRY(job_edit_file(j, &notify_file, apply_change, &(Change) { edit, &new }, err));

        if (c->is_stopping)
                return r;
        /* Tell all nodes of the change, because pmxcfs reports changes only of the files that it knows. */
        (void) everywhere_ask(c, &tell);
        return take_text(health_module_state(c)->monitor, new.data, new.len, err);
}
