/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * multipath.cfg and multipath-overrides.conf of the cluster: applied on this node whenever they change. Nothing happens
 * on a node while neither file exists and none was ever applied there.
 */
#include "core/core.h"
#include "core/job/background-task.h"

typedef struct MultipathConfig MultipathConfig;

#define MULTIPATH_CONFIG_MAX (1u << 20) /* bytes of each file */

typedef struct MultipathConfig MultipathConfig;

int multipath_config_new(MultipathConfig **ret, Core *c);
MultipathConfig *multipath_config_free(MultipathConfig *m);
DEFINE_CLEANUP(MultipathConfig *, multipath_config_free)

/* Applies the files if they have changed, by their times. Cheap: a few stat() calls. */
void multipath_config_freshen(Core *c);
/* Applies the files when they change. */
extern const BackgroundTask multipath_config_background_task;
/*
 * How the last application ended: {"applied", "differences", "added", "pruned", "error"?}. Where Proxmox VE manages
 * multipath, "pve" and "kept" take the place of the lists of WWIDs. New reference or NULL.
 */
json_object *multipath_config_to_json(const Core *c);
/* The same once an application under way has ended, or after 15 s. fn is called once, maybe before this returns. */
void multipath_config_query(Core *c, reply_fn fn, void *userdata);
/* Why the files are not applied on this node, borrowed; NULL: they are, or there are none. */
const char *multipath_config_get_error(const Core *c);
/* Whether the last application has ended and succeeded. */
bool multipath_config_is_applied(const Core *c);
/*
 * multipath-allow.c: adds a LUN to multipath.cfg, so that all nodes make a map of it, or removes it. alias NULL: keep
 * the one that it has. *ret: {"wwid", "seen": [node], "warnings"?: [text]} for an added LUN; else {"warnings"} or
 * nothing. It is a warning if no node sees the LUN, or if a node did not apply the file.
 */
int job_multipath_allow(Job *j, const char *wwid, const char *alias, bool allow, json_object **ret,
                        struct storaged_error *err);
/* The same as a step of a job, with the warnings in its log. 1: the file was changed; 0: the LUN was already allowed.
 */
int job_multipath_set_allowed(Job *j, const char *wwid, bool allow, struct storaged_error *err);
