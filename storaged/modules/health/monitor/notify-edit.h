/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Changes the text of notifications.cfg. Pure; fuzzed. */
#include "modules/health/monitor/notify-config.h"

typedef struct NotifyEdit {
        enum { NOTIFY_ADD, NOTIFY_SET, NOTIFY_REMOVE, NOTIFY_SETTINGS } op;
        const char *name;   /* the target's name */
        const char *type;   /* the target's type, for NOTIFY_ADD */
        json_object *pairs; /* {property: text, or null to delete it} */
        bool is_root;       /* scripts run as root, so nobody else may change them */
} NotifyEdit;

/* Appends the new text, in which only the lines of that section differ. -EINVAL, -EEXIST, -ENOENT, -EACCES. */
int notify_edit_apply(const NotifyEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err);
