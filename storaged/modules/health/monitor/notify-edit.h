/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Edits the text of notifications.cfg. This code does no I/O, and is fuzz-tested. */
#include "modules/health/monitor/notify-config.h"

typedef struct NotifyEdit {
        enum { NOTIFY_ADD, NOTIFY_SET, NOTIFY_REMOVE, NOTIFY_SETTINGS } op;
        const char *name;   /* the target's name */
        const char *type;   /* the target's type, for NOTIFY_ADD */
        json_object *pairs; /* {property: text, or null to delete it} */
        bool is_root;       /* the caller is root; scripts run as root, so no other user may change them */
} NotifyEdit;

/*
 * Applies the edit, and appends the new text to `to`. Only the lines of the edited section change. Fails with -EINVAL,
 * -EEXIST, -ENOENT or -EACCES.
 */
int notify_edit_apply(const NotifyEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err);
