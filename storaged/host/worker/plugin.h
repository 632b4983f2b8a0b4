/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A plugin, loaded from a shared object and checked before anything in it is used. */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <storaged/plugin.h>

typedef struct Plugin {
        char *path;
        struct storaged_plugin ops; /* our copy; members that the plugin was built without are zero */
} Plugin;

/*
 * Loads the shared object at an absolute path; it is never unloaded. -EPROTONOSUPPORT: it was built for another version
 * of the plugin contract; -EINVAL: `err` says what is wrong with it; -EPERM: others can write the file. `fd`: the file
 * as the daemon found it (host/pinned.h), or -EBADF.
 */
int plugin_load(const char *path, int fd, Plugin **ret, struct storaged_error *err);
/* Frees the record. The code stays mapped, because libraries that came with it may have threads and exit handlers. */
Plugin *plugin_free(Plugin *p);
DEFINE_CLEANUP(Plugin *, plugin_free)

/* An operation of the contract, with the name that calls and self-descriptions use. */
typedef struct PluginOperation {
        const char *name;
        size_t offset; /* of the function pointer in struct storaged_plugin */
        bool is_required;
        bool is_shown; /* listed in `operations` of the self-description */
} PluginOperation;

/* All operations in the order of the contract. A row without a name ends the table. */
extern const PluginOperation plugin_operations[];
bool plugin_has(const struct storaged_plugin *ops, const PluginOperation *operation);
