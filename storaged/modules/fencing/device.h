/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses and edits fence-devices.cfg, which has a section `device: NODE` for each node whose power a fence agent can
 * switch. These functions do no I/O.
 */
#include <storaged/error.h>

#include "base/ignored.h"
#include "base/str.h"
#include "wire/json.h"

#define FENCE_DEVICES_FILE "priv/storaged/fence-devices.cfg"

enum device_op {
        DEVICE_ADD,
        DEVICE_SET,
        DEVICE_REMOVE,
};

typedef struct DeviceEdit {
        enum device_op op;
        const char *node;
        json_object *pairs; /* the properties to set, as strings; null deletes a property */
} DeviceEdit;

/*
 * Parses the text of fence-devices.cfg. *ret is {NODE: {PROPERTY: TEXT}}, and includes secrets and invalid devices.
 * Returns 0 or -ENOMEM.
 */
int devices_parse(const char *text, size_t len, json_object **ret);
/* Adds the lines that devices_parse() ignores to `ret`. Returns 0 or -ENOMEM. */
int devices_list_ignored(const char *text, size_t len, IgnoredLines *ret);
/* Appends the changed file to `to`. */
int devices_edit(const DeviceEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err);

/* Fails with -EINVAL unless the device is valid, so that its agent may be run. The message has no secret. */
int device_check(json_object *device, struct storaged_error *err);
/* Formats the options that the fence agent reads from standard input to perform `action`. The device must be valid. */
void device_format_input(json_object *device, const char *action, StrBuf *to);
/* Whether the text contains one of the device's secrets, and so must not be shown. */
bool device_has_secret_in(json_object *device, const char *text);
/*
 * Describes the device without its secrets, as a FenceDevice of docs/reference/api.md. Returns a new reference, or NULL
 * if memory is short.
 */
json_object *device_to_json(const char *node, json_object *device);
