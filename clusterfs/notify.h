/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Change notifications: a SOCK_SEQPACKET socket at <run>/notify.sock. A subscriber gets one JSON packet per change,
 * {"path": "storage.cfg", "version": 17}; an empty path means that anything may have changed. A subscriber that reads
 * too slowly is disconnected; it has to reconnect and read everything again. It may send {"log": {"message",
 * "priority", "tag", "user"}} to add an entry to the cluster log. clusterfs(8) has the other requests.
 */
#include <stdint.h>
#include <systemd/sd-event.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "clusterfs/clusterlog.h"

typedef struct Notify Notify;

typedef struct NotifyRequests {
        void (*log)(void *userdata, const LogEntry *e);
        void (*beat)(void *userdata, const char *text);
        void *userdata;
} NotifyRequests;

int notify_new(sd_event *event, const char *path, const NotifyRequests *requests, Notify **ret,
               struct storaged_error *err);
Notify *notify_free(Notify *n);
DEFINE_CLEANUP(Notify *, notify_free)
void notify_changed(Notify *n, const char *path, uint64_t version);

void notify_beat(Notify *n, const char *text, size_t len);
