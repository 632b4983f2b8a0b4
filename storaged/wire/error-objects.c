/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An error stores its objects in a row: for each of them a digit that stands for its kind, its name, and a NUL. An
 * empty entry ends the row.
 */
#include "wire/error-objects.h"

#include <stddef.h>

#include "base/macro.h"
#include "base/message.h"
#include "base/str.h"
#include "wire/json-literal.h"

/* If the names don't all fit, the first ones count most: they decide who may read the error. */
static const struct {
        const char *key;
        size_t offset;
} kinds[] = {
        { "guest", offsetof(ErrorObjects, guest) },   { "storage", offsetof(ErrorObjects, storage) },
        { "volume", offsetof(ErrorObjects, volume) }, { "node", offsetof(ErrorObjects, node) },
        { "job", offsetof(ErrorObjects, job) },       { "lun", offsetof(ErrorObjects, lun) },
};

static const char **get_member(ErrorObjects *objects, size_t kind)
{
        return (const char **) ((char *) objects + kinds[kind].offset);
}

ErrorObjects error_get_objects(const struct storaged_error *err)
{
        ErrorObjects objects = { 0 };

        for (const char *entry = err->objects; *entry; entry += strlen(entry) + 1)
                *get_member(&objects, (size_t) (*entry - '0')) = entry + 1;
        return objects;
}

static void append(struct storaged_error *err, size_t kind, const char *name)
{
        const size_t size = strlen(name) + 1;
        size_t used = 0;

        while (err->objects[used])
                used += strlen(err->objects + used) + 1;
        if (used + 1 + size >= sizeof(err->objects))
                return;
        err->objects[used] = (char) ('0' + kind);
        memcpy(err->objects + used + 1, name, size);
        err->objects[used + 1 + size] = '\0';
}

void error_add_objects(struct storaged_error *err, const ErrorObjects *objects)
{
        ErrorObjects wanted = *objects;

        if (!err)
                return;
        ErrorObjects known = error_get_objects(err);
        for (size_t kind = 0; kind < ELEMENTSOF(kinds); kind++) {
                const char *name = *get_member(&wanted, kind);

                if (name && *name && !*get_member(&known, kind))
                        append(err, kind, name);
        }
}

int error_set_about(struct storaged_error *err, int code, const ErrorObjects *objects, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(err, code, NULL, fmt, ap);
        va_end(ap);
        error_add_objects(err, objects);
        return code;
}

int error_quote(struct storaged_error *err, int code, const struct storaged_error *why, const char *fmt, ...)
{
        struct storaged_error quoting = STORAGED_ERROR_INIT;
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(&quoting, code, NULL, fmt, ap);
        va_end(ap);
        memcpy(quoting.objects, why->objects, sizeof(quoting.objects));
        if (err)
                *err = quoting;
        return code;
}

int error_name_node(struct storaged_error *err, const char *node)
{
        if (str_eq(error_get_objects(err).node, node))
                return err->code;
        (void) error_quote(err, err->code, err, PUBLIC_MSG(ON_NODE, "node %s: %.900s", node, reason), node, err->text);
        error_add_objects(err, ABOUT(.node = node));
        return err->code;
}

json_object *error_objects_to_json(const struct storaged_error *err)
{
        ErrorObjects objects = error_get_objects(err);
        json_object *o = err->objects[0] ? json_empty_object() : NULL;

        for (size_t kind = 0; o && kind < ELEMENTSOF(kinds); kind++)
                JSON_SET(o, J_STRING(kinds[kind].key, *get_member(&objects, kind)));
        return o;
}

void error_objects_from_json(struct storaged_error *err, json_object *objects)
{
        ErrorObjects found = { 0 };

        for (size_t kind = 0; kind < ELEMENTSOF(kinds); kind++)
                *get_member(&found, kind) = json_get_string(objects, kinds[kind].key);
        error_add_objects(err, &found);
}
