/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/increment.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/nodes/releases.h"
#include "core/nodes/stream.h"
#include "modules/guest-backup/verify.h"
#include "modules/guest/agent.h"
#include "wire/json-literal.h"

#define SERIES_DIGITS 12

static_assert(MANIFEST_TOKEN_SIZE == STREAM_TOKEN_SIZE);

void increment_deinit(Increment *x)
{
        free(x->parent_volid);
        manifest_deinit(&x->parent);
        strlist_deinit(&x->damaged);
        VEC_EACH (disk, &x->disks)
                json_object_put(disk->begun);
        VEC_DEINIT(&x->disks);
}

/* The result is valid until the next disk is added. */
static DiskIncrement *get_disk(Increment *x, const char *slot)
{
        DiskIncrement added = { .bitmap = REASON_STOPPED };

        VEC_EACH (disk, &x->disks)
                if (str_eq(disk->slot, slot))
                        return disk;
        (void) snprintf(added.slot, sizeof(added.slot), "%s", slot);
        VEC_APPEND(&x->disks, added);
        return &x->disks.items[x->disks.n - 1];
}

/* --- the parent */

static void keep_to_previous_release(Job *j, Increment *x)
{
        const char *node = releases_find_before(job_get_core(j), "0.7.0");

        if (!node || (x->options.length == 1 && !x->options.is_compressed))
                return;
        job_log(j, "node %s runs storaged 0.6.0, so this backup is neither incremental nor compressed", node);
        x->options = (ChainOptions) CHAIN_OPTIONS_DEFAULT;
}

int job_increment_claim(Job *j, Increment *x, struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall begin = { "backup_begin", x->volid };

        keep_to_previous_release(j, x);
        begin.args = JSON_OBJECT(J_BOOLEAN("incremental", x->options.length > 1));
        TRY(job_backup_call(j, &begin, err));
        if (json_get(begin.answer, "flaw"))
                job_log(j, "warning: earlier backups lack a file, and are marked as invalid: %s",
                        json_get_string(begin.answer, "flaw"));
        if (!json_get(begin.answer, "file"))
                return 0;
        x->parent_volid = xasprintf("%.*s:backup/%s", (int) strcspn(x->volid, ":"), x->volid,
                                    json_get_string(begin.answer, "file"));
        JSON_EACH (slot, json_get(begin.answer, "damaged"))
                strlist_append(&x->damaged, json_object_get_string(slot));
        return json_struct_read(manifest_fields, json_get(begin.answer, "manifest"), &x->parent, err);
}

/* --- the bitmaps */

/* Backups to another storage, or of other disks, have their own parents, and so need their own bitmaps. */
static json_object *make_bitmap_args(const Increment *x, const DiskIncrement *disk)
{
        const ManifestDisk *parent = manifest_find_disk(&x->parent, disk->slot);
        GuestBackupName name = { 0 };
        char series[DIGEST_SHA1_HEX];

        (void) guest_backup_name_parse(x->volid, &name);
        AUTO(freep)
        char *key = xasprintf("%.*s/%s/%s", (int) strcspn(x->volid, ":"), x->volid, name.excluded, disk->slot);
        digest_sha1_hex(key, strlen(key), series);
        series[SERIES_DIGITS] = '\0';
        return JSON_OBJECT(J_STRING("disk", disk->slot), J_STRING("series", series), J_STRING("token", disk->token),
                           J_TEXT("parent", parent ? parent->token : NULL),
                           J_VALUE("begun", json_object_get(disk->begun)));
}

/* Runs a step of the helper. If it fails, *ret stays NULL, and the disk is compared. */
static int ask_qemu(Job *j, const Increment *x, DiskIncrement *disk, const char *op, json_object **ret,
                    struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_guest_agent(j, x->guest, NULL, op, make_bitmap_args(x, disk), ret, &why) < 0) {
                job_log(j, "%s: QEMU's record of the changes is not available: %s", disk->slot, why.text);
                disk->bitmap = REASON_BITMAP_UNREADABLE;
        }
        return job_check_stop(j, err);
}

int job_increment_begin_bitmap(Job *j, Increment *x, const char *slot, struct storaged_error *err)
{
        DiskIncrement *disk = get_disk(x, slot);

        disk->bitmap = REASON_COMPARISON_DUE;
        if (x->options.length == 1 || x->options.compare_every == 1)
                return 0;
        stream_make_token(disk->token);
        TRY(ask_qemu(j, x, disk, "bitmap-begin", &disk->begun, err));
        if (json_get(disk->begun, "node"))
                disk->bitmap = json_get_bool(disk->begun, "has-parent", false) ? REASON_RECORDED : REASON_NO_BITMAP;
        else
                disk->token[0] = '\0';
        if (json_get(disk->begun, "read-only"))
                disk->bitmap = REASON_READ_ONLY;
        return 0;
}

/* --- each disk's method */

static enum backup_reason choose_reason(const Increment *x, const DiskIncrement *disk, bool is_encrypted)
{
        const MethodFacts facts = { .parent = manifest_find_disk(&x->parent, disk->slot),
                                    .is_chain_damaged = strlist_has(&x->damaged, disk->slot),
                                    .is_encrypted = is_encrypted,
                                    .bitmap = disk->bitmap };

        return disk->is_parent_unreadable ? REASON_PARENT_UNREADABLE : method_choose(&x->options, &facts);
}

int job_increment_plan_disk(Job *j, Increment *x, json_object *disk, json_object **ret, struct storaged_error *err)
{
        DiskIncrement *state = get_disk(x, json_get_string(disk, "slot"));
        ManifestDisk plan = { .is_encrypted = json_get(disk, "encrypted"), .is_compressed = x->options.is_compressed };
        const enum backup_method method = backup_reason_get_method(choose_reason(x, state, plan.is_encrypted));
        const bool is_overlay = method == BACKUP_COMPARED || method == BACKUP_TRACKED;
        AUTO_JSON *bitmap = NULL;

        /* A comparison gets the bitmap, too, to find the writes that it has missed. */
        if (is_overlay && state->bitmap == REASON_RECORDED)
                TRY(ask_qemu(j, x, state, "bitmap-export", &bitmap, err));
        plan.reason = choose_reason(x, state, plan.is_encrypted);
        memcpy(plan.slot, state->slot, sizeof(plan.slot));
        memcpy(plan.token, state->token, sizeof(plan.token));
        (void) snprintf(plan.format, sizeof(plan.format), "%s", json_get_string(disk, "format"));
        *ret = JSON_OBJECT(
                J_VALUE("disk", manifest_disk_to_json(&plan)), J_VALUE("bitmap", TAKE(bitmap)),
                J_IF(is_overlay, J_VALUE("parent", manifest_disk_to_json(manifest_find_disk(&x->parent, plan.slot)))));
        return 0;
}

void increment_reject_parent(Increment *x, const char *slot)
{
        get_disk(x, slot)->is_parent_unreadable = true;
}

bool increment_has_rejected_parent(const Increment *x)
{
        VEC_EACH (disk, &x->disks)
                if (disk->is_parent_unreadable)
                        return true;
        return false;
}

/* --- what the new backup tells about the earlier ones */

static void report_bypass(Job *j, const Increment *x, const ManifestDisk *parent)
{
        job_log(j,
                "warning: %s has changes that its QEMU has not made, as by `dd` to the volume or a rollback on the "
                "array",
                parent->slot);
        if (parent->n_unread == 0)
                return;
        job_log(j, "warning: the last %ju backups may lack those changes, and are marked as invalid",
                (uintmax_t) parent->n_unread);
        job_stored_backup_mark_incomplete(j, x->parent_volid,
                                          parent->layers.items[parent->layers.n - parent->n_unread].file);
}

void job_increment_mark_earlier(Job *j, const Increment *x, const Manifest *made, Limit *limit)
{
        VEC_EACH (disk, &made->disks)
                if (disk->has_found_bypass)
                        report_bypass(j, x, manifest_find_disk(&x->parent, disk->slot));
        VEC_EACH (disk, &x->disks) {
                const ManifestDisk *parent = manifest_find_disk(&x->parent, disk->slot);
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (disk->is_parent_unreadable &&
                    job_stored_backup_verify_disk(j, x->parent_volid, parent, limit, &why) < 0)
                        job_log(j, "warning: '%s': %s", x->parent_volid, why.text);
        }
}
