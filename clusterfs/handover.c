/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies Corosync's configuration out of the tree. See the header. */
#include "clusterfs/handover.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/log.h"
#include "wire/config/coroconf.h"

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata)
{
        (void) s, (void) usec, (void) userdata;
        corosync_reload();
        return 0;
}

int handover_init(Handover *h, sd_event *event, const char *path)
{
        int r;

        *h = (Handover) { .path = path };
        r = sd_event_add_time_relative(event, &h->timer, CLOCK_MONOTONIC, 0, USEC_PER_MSEC, on_timer, h);
        return r < 0 ? r : sd_event_source_set_enabled(h->timer, SD_EVENT_OFF);
}

void handover_deinit(Handover *h)
{
        h->timer = sd_event_source_disable_unref(h->timer);
}

static const Content *find_conf(const Tree *t)
{
        const Node *n = tree_resolve(t, "corosync.conf");
        AUTO(freep) char *text = NULL;

        if (!n || !n->content || n->content->size == 0)
                return NULL;
        text = strndup((const char *) n->content->data, n->content->size);
        return text && coroconf_is_alone(text) ? NULL : n->content;
}

bool handover_has_cluster(const Tree *t)
{
        return find_conf(t) != NULL;
}

void handover_check(Handover *h, const Tree *t, bool is_writer)
{
        const Content *conf = find_conf(t);
        AUTO(freep) char *own = NULL;
        uint64_t own_version = 0, version;
        size_t len = 0;
        int r;

        if (!conf)
                return;
        version = coroconf_scan_version((const char *) conf->data, conf->size);
        r = fs_read_file(h->path, OP_FILE_MAX, &own, &len);
        if (r == 0) {
                own_version = coroconf_scan_version(own, len);
                if (len == conf->size && memcmp(own, conf->data, len) == 0)
                        return;
        }
        if (version < own_version) {
                log_warning("the tree's corosync.conf has config_version %llu, lower than %llu of %s: not applied",
                            (unsigned long long) version, (unsigned long long) own_version, h->path);
                return;
        }
        r = fs_write_atomic(h->path, conf->data, conf->size, 0644);
        if (r < 0) {
                log_error("can't write %s: %s", h->path, strerror(-r));
                return;
        }
        log_info("%s was updated from the tree, config_version %llu", h->path, (unsigned long long) version);
        if (is_writer) {
                (void) sd_event_source_set_time_relative(h->timer, USEC_PER_SEC);
                (void) sd_event_source_set_enabled(h->timer, SD_EVENT_ONESHOT);
        }
}
