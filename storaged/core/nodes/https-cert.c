/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads and renews the certificate of the HTTPS port. The certificate files are on the local disk, so they are read on
 * the event loop.
 *
 * Renewal needs the cluster's certificate authority, so it runs in the I/O thread. It runs once a day, and after each
 * change of the certificate files, the cluster's members or the authority.
 *
 * Renewal also publishes the certificate's fingerprint in a file for the other nodes. Only this node writes that file,
 * so no lock is needed.
 */
#include "core/nodes/https-cert.h"

#include <errno.h>
#include <sys/inotify.h>

#include "base/alloc.h"
#include "base/log.h"
#include "cluster/https-files.h"
#include "cluster/membership.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define CHECK_USEC (24 * 60 * 60 * USEC_PER_SEC)
#define RETRY_USEC (60 * USEC_PER_SEC)

struct HttpsCert {
        Core *core;
        char *dir, *shared, *published;
        StrList names; /* the names that the node's own certificate must have */
        int (*show)(const char *pem);
        HttpsFile shown;
        sd_event_source *watch;
        bool is_working; /* the I/O thread is using this struct */
        char to_publish[HTTPS_FINGERPRINT_SIZE];
};

static const BackgroundTask certificate_background_task;

static int load_file(HttpsCert *h, const char *name)
{
        AUTO(https_file_deinit) HttpsFile f = { 0 };
        int r = https_file_read(&f, h->dir, name);

        if (r == -ENOENT || (r >= 0 && str_eq(f.pem, h->shown.pem)))
                return r;
        if (r < 0 || !x509_is_pair(&f.pair) || h->show(f.pem) < 0) {
                log_warning("ignoring %s/%s: it must hold a certificate and its key in PEM format", h->dir, name);
                return -EINVAL;
        }
        log_info("HTTPS uses the certificate in %s/%s, SHA-256 fingerprint %s", h->dir, name, f.fingerprint);
        https_file_deinit(&h->shown);
        h->shown = f;
        f = (HttpsFile) { 0 };
        background_task_schedule(h->core, &certificate_background_task, 0); /* publishes the new fingerprint */
        return 0;
}

/* Loads the custom certificate, or else the node's own. A damaged file leaves the current certificate in use. */
static void load(HttpsCert *h)
{
        int r = load_file(h, HTTPS_CUSTOM);

        if (r == -ENOENT || !h->shown.pem)
                (void) load_file(h, HTTPS_OWN);
}

static int renew_files(Core *c, void *data, struct storaged_error *err)
{
        const HttpsCert *h = data;
        AUTO(freep) char *known = NULL;
        int r = https_files_renew(h->dir, h->shared, &h->names, err);

        (void) c;
        if (r <= 0 || !h->to_publish[0])
                return r;
        if (fs_read_file(h->published, HTTPS_FINGERPRINT_SIZE, &known, NULL) >= 0 && str_eq(known, h->to_publish))
                return 0;
        r = fs_write_atomic(h->published, h->to_publish, strlen(h->to_publish), 0600);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), h->published, fs_strerror(r)) : 0;
}

static int renew(Job *j, void *data, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        HttpsCert *h = c->https_cert;
        int r;

        (void) data;
        (void) snprintf(h->to_publish, sizeof(h->to_publish), "%s",
                        membership_is_quorate(c->members) ? h->shown.fingerprint : "");
        h->is_working = true;
        r = job_in_io_thread(j, renew_files, h, err);
        h->is_working = false;
        if (r < 0)
                log_warning("%s", err->text);
        load(h);
        return r;
}

static const BackgroundTask certificate_background_task = {
        .name = "renew",
        .id = "https-certificate",
        .period_usec = CHECK_USEC,
        .run = renew,
        .retry_first_usec = RETRY_USEC,
        .retry_max_usec = RETRY_USEC,
};

void https_cert_reload(HttpsCert *h)
{
        if (!h)
                return;
        load(h);
        background_task_schedule(h->core, &certificate_background_task, 0);
}

static int on_file(sd_event_source *source, const struct inotify_event *event, void *userdata)
{
        (void) source;
        if (event->len == 0)
                return 0;
        if (str_eq(event->name, HTTPS_CUSTOM) || (str_eq(event->name, HTTPS_OWN) && (event->mask & IN_DELETE)))
                https_cert_reload(userdata);
        return 0;
}

int https_cert_new(HttpsCert **ret, Core *core, const char *address, int (*show)(const char *pem))
{
        AUTO(https_cert_freep) HttpsCert *h = xcalloc(1, sizeof(*h));
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool is_specific = address[strspn(address, "0.:")] != '\0';
        int r;

        h->dir = xasprintf(HTTPS_CERT_DIR, core->paths.lib);
        h->shared = xasprintf("%s/storaged", core->paths.priv);
        if (record_path(&core->paths, &https_fingerprint_record_kind, core->node, &h->published) < 0)
                return -ENOMEM;
        strlist_append(&h->names, core->node);
        if (is_specific)
                strlist_append(&h->names, address);
        h->core = core;
        h->show = show;
        load(h);
        /*
         * If there is no certificate yet, create one without the cluster's certificate authority, so that the first
         * start does not wait for the cluster file system. If this fails, the background task tries again and reports
         * the error.
         */
        if (!h->shown.pem && https_files_renew(h->dir, NULL, &h->names, &ignored) >= 0)
                load(h);
        r = sd_event_add_inotify(core->event, &h->watch, h->dir, IN_CLOSE_WRITE | IN_MOVE | IN_DELETE, on_file, h);
        if (r < 0)
                log_warning("can't watch %s: %s; use pvesm cert set to change the certificate", h->dir, strerror(-r));
        background_task_schedule(core, &certificate_background_task, 0);
        *ret = TAKE(h);
        return 0;
}

HttpsCert *https_cert_free(HttpsCert *h)
{
        if (!h)
                return NULL;
        (void) sd_event_source_disable_unref(h->watch);
        if (h->is_working)
                /* Don't free the struct, because a thread that hangs in the cluster file system still uses it. */
                return NULL;
        https_file_deinit(&h->shown);
        strlist_deinit(&h->names);
        free(h->published);
        free(h->shared);
        free(h->dir);
        free(h);
        return NULL;
}

const char *https_cert_get_fingerprint(const HttpsCert *h)
{
        return h && h->shown.pem ? h->shown.fingerprint : NULL;
}

int https_cert_get_end(const HttpsCert *h, int64_t *ret)
{
        if (!h || !h->shown.pem)
                return -ENOENT;
        *ret = gnutls_x509_crt_get_expiration_time(h->shown.pair.cert);
        return 0;
}

int https_cert_add_fingerprint(const Core *c, const char *node, json_object *row)
{
        const Member *m = membership_find(c->members, node);
        AUTO(freep) char *path = NULL, *text = NULL;

        if (m && m->is_local) {
                JSON_SET(row, J_STRING("ssl_fingerprint", https_cert_get_fingerprint(c->https_cert)));
                return 0;
        }
        if (record_path(&c->paths, &https_fingerprint_record_kind, node, &path) < 0)
                return -ENOMEM;
        if (fs_glance_file(path, HTTPS_FINGERPRINT_SIZE, &text, NULL) < 0 ||
            strspn(text, "0123456789ABCDEF:") != strlen(text))
                return 0;
        JSON_SET(row, J_TEXT("ssl_fingerprint", text));
        return 0;
}
