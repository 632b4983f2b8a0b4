/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The objects that an error concerns. They decide who may read the error, and a page links to them.
 *
 * Name the objects where you raise the error, unless the request names them already:
 *
 *      return error_set_about(err, -EBUSY, ABOUT(.guest = g->id), MSG(GUEST_RUNS, "guest %s runs"), g->id);
 *
 * error_set() makes an error without objects. A copy of the struct keeps them, and so does error_quote().
 */
#include <json-c/json.h>
#include <storaged/error.h>

/* `guest` is a VMID or name, `volume` a volume id, `job` a backup job's id, and `lun` a WWID. Each may be NULL. */
typedef struct ErrorObjects {
        const char *storage, *volume, *guest, *job, *lun, *node;
} ErrorObjects;

#define ABOUT(...) (&(const ErrorObjects) { __VA_ARGS__ })

/* Like error_set(), and names the objects. */
int error_set_about(struct storaged_error *err, int code, const ErrorObjects *objects, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
/* Like error_set(), for a text that quotes `why`, which may be `err` itself. The error gets the objects of `why`. */
int error_quote(struct storaged_error *err, int code, const struct storaged_error *why, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
/* Says on which node the error has happened, unless it already names that node. Returns its code. */
int error_name_node(struct storaged_error *err, const char *node);

/* Adds the objects of the kinds that the error lacks. A name that no longer fits into the error is left out. */
void error_add_objects(struct storaged_error *err, const ErrorObjects *objects);
/* The names are borrowed from the error. */
ErrorObjects error_get_objects(const struct storaged_error *err);

/* Returns a new object with a member for each of the error's objects, or NULL if it has none. */
json_object *error_objects_to_json(const struct storaged_error *err);
/* Adds the objects from such a JSON object, which may be NULL. */
void error_objects_from_json(struct storaged_error *err, json_object *objects);
