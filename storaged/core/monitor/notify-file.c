/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/monitor/notify-file.h"

#include "core/monitor/monitor.h"
#include "core/monitor/shared-file.h"
#include "core/nodes/everywhere.h"

static int take_text(Monitor *m, const StrBuf *text, struct storaged_error *err)
{
        bool was_wanted = rounds_are_wanted(m);
        NotifyConfig config;
        int r = notify_config_parse(text->data, text->len, &config);

        if (r < 0)
                return error_set(err, r, "can't read notifications.cfg: %s", strerror(-r));
        ignored_report(NOTIFY_FILE, &config.ignored);
        notify_config_deinit(&m->config);
        m->config = config;
        m->is_config_known = true;
        if (!was_wanted && rounds_are_wanted(m))
                rounds_request(m);
        return 0;
}

int job_notify_file_read(Job *j, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        int r = job_shared_file_read(j, NOTIFY_FILE, &text, err);

        return r < 0 ? r : take_text(job_get_core(j)->monitor, &text, err);
}

static void check_here(Core *c, void *here_data, reply_fn fn, void *userdata)
{
        (void) here_data;
        rounds_request(c->monitor);
        fn(userdata, &(Reply) { 0 }, NULL);
}

/* A node that does not answer reads the file when it starts or rejoins. */
static void on_told(void *userdata, const NodeAnswer *answers, size_t n)
{
        (void) userdata, (void) answers, (void) n;
}

int job_notify_file_edit(Job *j, const NotifyEdit *edit, struct storaged_error *err)
{
        const EverywhereCall tell = { .method = "POST", .path = "/monitor/check", .here = check_here, .fn = on_told };
        AUTO(strbuf_deinit) StrBuf old = STRBUF_INIT, new = STRBUF_INIT;
        Core *c = job_get_core(j);
        ClusterLock *lock = NULL;
        int r = job_lock(j, "storaged-notifications", false, SHARED_FILE_LOCK_WAIT_USEC, &lock, err);

        if (r >= 0)
                r = job_shared_file_read(j, NOTIFY_FILE, &old, err);
        if (r >= 0)
                r = notify_edit_apply(edit, old.data, old.len, &new, err);
        if (r >= 0)
                r = job_shared_file_write(j, NOTIFY_FILE, lock, new.data, new.len, err);
        (void) cluster_lock_release(lock);
        if (r < 0 || c->is_stopping)
                return r;
        (void) everywhere_ask(c, &tell); /* pmxcfs reports changes only of files that it knows */
        return take_text(c->monitor, &new, err);
}
