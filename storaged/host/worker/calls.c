/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of calls. Each function has three steps: take the arguments from JSON (host/args checks them), run the
 * operation, write the reply as JSON. Before it runs, call_run() checks that the plugin has the operation. What a
 * plugin returns is checked as well: if it makes a volume whose name its own naming scheme can't parse, this is
 * reported here as a fault of the plugin, and not three calls later.
 */
#include "host/worker/calls.h"

#include <errno.h>

#include "host/worker/call.h"
#include "host/worker/plugin.h"
#include "wire/volname.h"

int call_reply_volume(Call *c, const char *volname)
{
        struct storaged_volname v = { .size = sizeof(v) };
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (!memchr(volname, '\0', STORAGED_VOLNAME_MAX) || volname_parse(c->ops->naming, volname, &v, &why) < 0)
                return error_set(
                        c->err, -EIO,
                        MSG(PLUGIN_MADE_VOLUME, "plugin %s made volume '%.200s', but can't read this name: %s"),
                        c->ops->name, volname, why.text);
        jsonw_object_begin(c->reply);
        call_add_text(c->reply, "volume", volname);
        if (c->target->transfer->has_sums)
                call_add_sums(c->reply, &c->target->transfer->sum, &c->target->transfer->read_back);
        jsonw_object_end(c->reply);
        return 0;
}

int call_reply_output(Call *c, int r, struct storaged_proc_result *result, const char *action)
{
        AUTO(freep) char *out = TAKE(result->out);
        AUTO_JSON *value = NULL;

        if (r < 0)
                return r;
        if (result->status != 0 || json_parse(out, result->out_len, &value) < 0)
                return error_set(c->err, -EIO, "can't %s: %s", action,
                                 result->last_error[0] ? result->last_error
                                                       : MSG(PROGRAM_GAVE_NO_ANSWER, "the program gave no answer"));
        jsonw_raw(c->reply, out, result->out_len);
        return 0;
}

/* --- the table */

#define CALL(name, operation) #name, #operation, call_##name

static const struct {
        const char *name, *operation;
        int (*run)(Call *c);
        bool needs_storage;
} calls[] = {
        { CALL(check_config, check_config), false },
        { CALL(scan, scan), false },
        { CALL(activate, activate_storage), true },
        { CALL(deactivate, deactivate_storage), true },
        { CALL(status, status), true },
        { CALL(survey, status), false },
        { CALL(health, health), true },
        { CALL(repair, repair), true },
        { CALL(list, list), true },
        { CALL(stat, stat), true },
        { CALL(alloc, alloc), true },
        { CALL(free, free), true },
        { CALL(resize, resize), true },
        { CALL(path, path), true },
        { CALL(prepare_activations, prepare_activations), true },
        { CALL(activate_volume, activate_volume), true },
        { CALL(deactivate_volume, deactivate_volume), true },
        { CALL(inode, path), true },
        { CALL(holders, holders), true },
        { CALL(snapshot, snapshot), true },
        { CALL(rollback, rollback), true },
        { CALL(check_rollback, rollback), true },
        { CALL(check_delete_snapshot, delete_snapshot), true },
        { CALL(delete_snapshot, delete_snapshot), true },
        { CALL(list_snapshots, list_snapshots), true },
        { CALL(list_chain, list_chain), true },
        { CALL(step_chain, step_chain), true },
        { CALL(prepare_merge, prepare_merge), true },
        { CALL(reclaim, reclaim), true },
        { CALL(clone, clone), true },
        { CALL(template, template), true },
        { CALL(rename, rename), true },
        { CALL(export, export_stream), true },
        { CALL(import, import_stream), true },
        { CALL(copy, path), true },
        { CALL(compare_tree, path), true },
        { CALL(clear, path), true },
        { CALL(copy_attributes, path), true },
        { CALL(backup_begin, path), true },
        { CALL(backup_write, path), true },
        { CALL(backup_check, path), true },
        { CALL(backup_publish, path), true },
        { CALL(backup_discard, path), true },
        { CALL(backup_read, path), true },
        { CALL(backup_mark, path), true },
        { CALL(backup_list, path), true },
        { CALL(backup_send, path), true },
        { CALL(image_send, import_stream), true },
        { CALL(backup_inventory, path), true },
        { CALL(backup_shared, path), true },
        { CALL(backup_fetch, path), true },
        { CALL(backup_place, path), true },
        { CALL(upload, upload), true },
        { CALL(partial_append, partial), true },
        { CALL(partial_finish, partial), true },
        { CALL(partial_discard, partial), true },
        { CALL(partial_list, list_partials), true },
        { CALL(partial_remove, remove_partial), true },
        { CALL(fetch, partial), true },
        { CALL(query_url, partial), false },
        { CALL(appliance, open_appliance), true },
        { CALL(set_notes, set_notes), true },
        { CALL(set_protected, set_protected), true },
        { CALL(act, act), false },
        { CALL(identify, identify), true },
        { CALL(fence, fence), true },
        { CALL(try, start), false },
};

/* Gives every failure a code and a message, even if the plugin forgot them. */
static int call_failed(Call *c, const char *op, int r)
{
        if (!c->err->text[0])
                (void) error_set(c->err, r, MSG(TYPE_FAILED, "type %s: %s failed: %s"), c->ops->name, op, strerror(-r));
        c->err->code = r;
        return r;
}

static bool target_has(const CallTarget *target, const char *operation)
{
        for (const PluginOperation *o = plugin_operations; o->name; o++)
                if (str_eq(o->name, operation))
                        return plugin_has(target->ops, o);
        return false;
}

int call_run(const CallTarget *target, const char *op, json_object *args, int fd, StrBuf *reply,
             struct storaged_error *err)
{
        Call c = {
                .target = target,
                .ops = target->ops,
                .self = target->self,
                .args = args,
                .fd = fd,
                .opened = -EBADF,
                .peer = -EBADF,
                .reply = reply,
                .err = err,
        };

        for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
                size_t before = reply->len;
                int r;

                if (!str_eq(calls[i].name, op))
                        continue;
                if (!target_has(target, calls[i].operation))
                        break;
                if (calls[i].needs_storage && !target->storage)
                        return error_set(err, -EINVAL,
                                         MSG(NEEDS_STORAGE_WORKER_STARTED,
                                             "%s needs a storage, and this worker was started without one"),
                                         op);
                r = calls[i].run(&c);
                transfer_reset(target->transfer);
                closep(&c.opened);
                closep(&c.peer);
                if (r >= 0)
                        r = strbuf_error(reply);
                if (r < 0)
                        return call_failed(&c, op, r);
                if (reply->len == before)
                        jsonw_raw(reply, "null", 4);
                return strbuf_error(reply) < 0 ? call_failed(&c, op, -ENOMEM) : 0;
        }
        return error_set(err, -EOPNOTSUPP, MSG(TYPE_NOT_SUPPORT, "type %s does not support %s"), target->ops->name, op);
}
