/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reports changes that other nodes make in the cluster directory. inotify sees only changes made through this node's
 * mount, so each cluster file system is asked in its own way: clusterfs notifies subscribers on a Unix socket, pmxcfs
 * counts changes in .version. A plain directory needs neither.
 */
#include <stdbool.h>

#include <storaged/cleanup.h>
#include <systemd/sd-event.h>

#define WATCH_SOCKET "/run/clusterfs/notify.sock" /* below the root */

typedef struct Watch Watch;

/* `path` is relative to the cluster directory; NULL: anything may have changed. */
typedef void (*watch_fn)(void *userdata, const char *path);

/* `cluster`: the cluster directory. `socket`: where clusterfs listens, if it runs. Both are copied. */
int watch_new(Watch **ret, const char *cluster, const char *socket, sd_event *event, watch_fn fn, void *userdata);
/*
 * True if each change is reported with its path (by clusterfs). After a lost connection, one report without a path
 * stands for all changes that were missed.
 */
bool watch_is_told(const Watch *w);
Watch *watch_free(Watch *w);
DEFINE_CLEANUP(Watch *, watch_free)
/* clusterfs has just been started: subscribes at once, also if this was a plain directory. */
void watch_renew(Watch *w);

/* Another subscription to clusterfs: a descriptor, or -errno. */
int watch_connect(const char *socket);
/* Passes one report to `fn`, without waiting. 1; 0: there is none; -ECONNRESET: the subscription is lost. */
int watch_receive(int fd, watch_fn fn, void *userdata);
