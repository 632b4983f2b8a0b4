/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/problem/problem.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "wire/json-literal.h"
#include "wire/message-codes.h"
#include "wire/json.h"
#include "wire/volname.h"

void problems_deinit(Problems *list)
{
        VEC_DEINIT(&list->found);
        json_object_put(TAKE(list->unknown));
        json_object_put(TAKE(list->elsewhere));
        strlist_deinit(&list->texts);
}

int problems_find(Problems *list, const ProblemCheck *checks, struct storaged_error *err)
{
        for (; checks->name && !list->core->is_stopping; checks++) {
                list->check = checks->name;
                checks->run(list);
        }
        if (list->core->is_stopping)
                return error_set(err, -ECANCELED, PUBLIC_MSG(STOPPING, "storaged is stopping"));
        return 0;
}

/* Replaces invalid UTF-8 and control characters, which a server or a file name may have put into a sentence. */
static void clean(char *text)
{
        for (size_t i = 0, len = strlen(text), n; i < len; i += n ? n : 1) {
                n = str_utf8_sequence(text + i, len - i);
                if (n == 0 || (unsigned char) text[i] < ' ')
                        text[i] = '?';
        }
}

static const char *keep(Problems *list, const char *text)
{
        if (!text)
                return NULL;
        strlist_append(&list->texts, text);
        clean(list->texts.items[list->texts.n - 1]);
        return list->texts.items[list->texts.n - 1];
}

__attribute__((format(printf, 2, 0))) static const char *keep_formatted(Problems *list, const char *fmt, va_list ap)
{
        char text[STORAGED_ERROR_TEXT];

        (void) vsnprintf(text, sizeof(text), fmt, ap);
        return keep(list, text);
}

const char *problem_text(Problems *list, const char *fmt, ...)
{
        const char *text;
        va_list ap;

        va_start(ap, fmt);
        text = keep_formatted(list, fmt, ap);
        va_end(ap);
        return text;
}

static const char *get_default_object(const Problem *p)
{
        const char *const objects[] = { p->guest, p->job, p->storage, p->lun, p->member };

        for (size_t i = 0; i < ELEMENTSOF(objects); i++)
                if (objects[i])
                        return objects[i];
        return NULL;
}

void problem_add(Problems *list, const Problem *p, const char *fmt, ...)
{
        Problem copy = *p;
        const char **const texts[] = { &copy.code,         &copy.storage,   &copy.lun,        &copy.member,
                                       &copy.guest,        &copy.volume,    &copy.job,        &copy.object,
                                       &copy.remedy,       &copy.reason,    &copy.alarm.name, &copy.alarm.object,
                                       &copy.alarm.detail, &copy.alarm.text };
        char storage[STORAGE_ID_MAX];
        const char *volname;
        va_list ap;

        if (p->is_cached && list->use == PROBLEMS_EXAMINED)
                return;
        if (!p->storage && p->volume && volid_split(p->volume, storage, &volname, NULL) >= 0)
                copy.storage = storage;
        for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
                *texts[i] = keep(list, *texts[i]);
        copy.object = copy.object ?: get_default_object(&copy);
        copy.check = list->check;
        va_start(ap, fmt);
        copy.summary = keep_formatted(list, fmt, ap);
        va_end(ap);
        VEC_APPEND(&list->found, copy);
        if (list->on_add)
                list->on_add(list->userdata, &copy);
}

static void set_add(Problems *list, json_object **set, const char *alarm, const char *object)
{
        char key[ALARM_ID_SIZE];

        if (list->use != PROBLEMS_ALARMED)
                return;
        if (!*set)
                *set = json_empty_object();
        (void) snprintf(key, sizeof(key), "%s%s%s", alarm, object ? ":" : "", object ?: "");
        JSON_SET(*set, J_INT(key, 1));
}

void problem_undecided(Problems *list, const char *alarm, const char *object)
{
        set_add(list, &list->unknown, alarm, object);
}

void problem_elsewhere(Problems *list, const char *alarm, const char *object)
{
        set_add(list, &list->elsewhere, alarm, object);
}

static const char *const severity_names[] = {
        [SEVERITY_WARNING] = "warning",
        [SEVERITY_ERROR] = "error",
        [SEVERITY_INFO] = "info",
        [SEVERITY_OK] = "ok",
};

const char *severity_to_string(enum severity severity)
{
        return severity_names[severity];
}

enum severity severity_from_string(const char *word)
{
        for (size_t i = 0; i < ELEMENTSOF(severity_names); i++)
                if (str_eq(word, severity_names[i]))
                        return (enum severity) i;
        return SEVERITY_WARNING;
}

static const char *get_own_object(const Problem *p)
{
        if (p->alarm.is_of_node)
                return NULL;
        return p->alarm.object ?: p->object;
}

const char *problem_get_alarm_object(const Problem *p, const char *node)
{
        return get_own_object(p) ?: node;
}

void problem_format_alarm_id(const Problem *p, const char *node, char ret[static ALARM_ID_SIZE])
{
        const ProblemAlarm *a = &p->alarm;
        bool needs_node = !a->is_shared && get_own_object(p);

        (void) snprintf(ret, ALARM_ID_SIZE, "%s:%s%s%s%s%s", a->name, problem_get_alarm_object(p, node),
                        a->detail ? ":" : "", a->detail ?: "", needs_node ? "@" : "", needs_node ? node : "");
}

const char *const problem_object_keys[] = { "storage", "lun", "member", "guest", "volume", "job", NULL };

void problem_add_objects(const Problem *p, json_object *row)
{
        JSON_SET(row, J_STRING("storage", p->storage), J_STRING("lun", p->lun), J_STRING("member", p->member),
                 J_STRING("guest", p->guest), J_STRING("volume", p->volume), J_STRING("job", p->job));
}

json_object *problem_to_json(const Problem *p, const char *node)
{
        char id[ALARM_ID_SIZE];
        AUTO_JSON *row = NULL;

        if (p->alarm.name)
                problem_format_alarm_id(p, node, id);
        row = JSON_OBJECT(J_STRING("node", node), J_STRING("check", p->check),
                          J_STRING("severity", severity_to_string(p->severity)), J_STRING("code", p->code),
                          J_STRING("object", p->object), J_IF(p->alarm.name, J_STRING("alarm", id)));
        problem_add_objects(p, row);
        JSON_SET(row, J_STRING("summary", p->summary));
        message_code_annotate(row, "summary");
        alloc_check(message_code_add(row, "action", p->remedy) >= 0);
        JSON_SET(row, J_IF(p->since, J_UINT("since", p->since)));
        return TAKE(row);
}
