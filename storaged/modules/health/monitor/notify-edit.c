/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Edits the text of notifications.cfg. Comments, and sections that only later releases know, are preserved. The edited
 * text is parsed again to validate it.
 */
#include "modules/health/monitor/notify-edit.h"

#include <errno.h>

#include "base/message.h"
#include "base/try.h"
#include "wire/config/section-edit.h"
#include "wire/json.h"

static const Section *find_section(const SectionFile *file, const NotifyEdit *edit)
{
        for (size_t i = 0; i < file->n_sections; i++) {
                const Section *s = &file->sections[i];
                bool is_settings = str_eq(s->type, NOTIFY_SETTINGS_TYPE);

                if (edit->op == NOTIFY_SETTINGS ? is_settings : !is_settings && str_eq(s->id, edit->name))
                        return s;
        }
        return NULL;
}

static int check_edit(const NotifyEdit *edit, const Section *s, const char *type, struct storaged_error *err)
{
        if (edit->op == NOTIFY_ADD && !notify_name_is_valid(edit->name))
                return error_set_param(err, -EINVAL, "name",
                                       MSG(INVALID_NAME_USE_UP_LETTERS_DIGITS,
                                           "invalid name '%s': use up to 32 letters, digits, '-', '_' or '.'"),
                                       edit->name);
        if (edit->op == NOTIFY_ADD && s)
                return error_set_param(
                        err, -EEXIST, "name",
                        MSG(NOTIFICATION_TARGET_ALREADY_EXISTS, "notification target '%s' already exists"), edit->name);
        if ((edit->op == NOTIFY_SET || edit->op == NOTIFY_REMOVE) && !s)
                return error_set_param(err, -ENOENT, "name",
                                       MSG(NOTIFICATION_TARGET_NOT_EXIST, "notification target '%s' does not exist"),
                                       edit->name);
        if (str_eq(type, "script") && !edit->is_root)
                return error_set(err, -EACCES,
                                 MSG(PERMISSION_CHECK_FAILED_CHANGE,
                                     "Permission check failed: only root@pam may change a script target"));
        json_object_object_foreach (edit->pairs, key, value)
                TRY(notify_check_property(type, key, json_object_get_string(value), err));
        return 0;
}

static void set_pairs(SectionEdit *e, const Section *s, json_object *pairs, StrBuf *to)
{
        json_object_object_foreach (pairs, key, value) {
                section_edit_unset(e, s, key);
                if (value)
                        strbuf_addf(to, "\t%s %s\n", key, json_object_get_string(value));
        }
}

static int check_result(const NotifyEdit *edit, const StrBuf *text, struct storaged_error *err)
{
        AUTO(notify_config_deinit) NotifyConfig c = { 0 };
        json_object *target;

        if (notify_config_parse(text->data, text->len, &c) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        target = notify_config_find(&c, edit->name);
        if (!target)
                return error_set(err, -EINVAL,
                                 MSG(TARGET_IGNORED_CAN_TARGETS_TYPES, "target '%s' would be ignored: there can be %u "
                                                                       "targets of the types webhook, smtp and script"),
                                 edit->name, NOTIFY_TARGETS_MAX);
        json_object_object_foreach (edit->pairs, key, value) {
                if (!str_eq(json_get_string(target, key), json_object_get_string(value)))
                        return error_set_param(err, -EINVAL, key,
                                               MSG(INVALID_REMOVE_BLANKS_ENDS,
                                                   "invalid %s: remove blanks at its ends and no-break spaces"),
                                               key);
        }
        return notify_check_target(target, err);
}

int notify_edit_apply(const NotifyEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        bool is_settings = edit->op == NOTIFY_SETTINGS;
        const Section *s;
        const char *type = is_settings ? NOTIFY_SETTINGS_TYPE : edit->type;
        int r;

        r = section_edit_begin(&e, text, len, SECTION_EDIT_KEEP_CR | SECTION_EDIT_TIGHT);
        if (r < 0)
                return error_set(err, r, "can't read notifications.cfg: %s", strerror(-r));
        if (e.text.nul_line || !str_eq(e.text.encoding, "UTF-8"))
                return error_set(err, -EINVAL,
                                 MSG(CANNOT_CHANGE_NOTIFICATIONS_CFG,
                                     "can't change notifications.cfg: save it as UTF-8 text first"));
        s = find_section(&e.file, edit);
        if (s)
                type = s->type;
        TRY(check_edit(edit, s, type, err));
        if (edit->op == NOTIFY_REMOVE)
                section_edit_remove(&e, s);
        else
                set_pairs(&e, s, edit->pairs,
                          section_edit_extend(&e, s, type, is_settings ? NOTIFY_SETTINGS_NAME : edit->name));
        if (section_edit_finish(&e, to) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return is_settings || edit->op == NOTIFY_REMOVE ? 0 : check_result(edit, to, err);
}
