/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A running call: what the functions in the table of calls.c get, and the helpers they share. Internal to them. */
#include <stdint.h>

#include "base/vec.h"
#include "host/args.h"
#include "host/worker/calls.h"
#include "wire/json.h"
#include "wire/volname.h"

typedef struct Call {
        const CallTarget *target;
        const struct storaged_plugin *ops;
        void *self;
        json_object *args;
        int fd;     /* borrowed; -1: none came with the call */
        int opened; /* owned; -EBADF: none */
        int peer;   /* likewise: the connection to a caller that has handed over its file */
        StrBuf *reply;
        struct storaged_error *err;
} Call;

static inline void call_add_text(StrBuf *b, const char *key, const char *value)
{
        if (!value)
                return;
        jsonw_key(b, key);
        jsonw_string(b, value);
}

static inline void call_add_int(StrBuf *b, const char *key, int64_t value)
{
        jsonw_key(b, key);
        jsonw_int(b, value);
}

static inline void call_add_uint(StrBuf *b, const char *key, uint64_t value)
{
        jsonw_key(b, key);
        jsonw_uint(b, value);
}

/* The argument "volume", parsed. With "any-name", it may be a disk that was named by hand. */
static inline int call_volume(Call *c, struct storaged_volname *ret)
{
        if (json_get(c->args, "any-name") && c->ops->naming == STORAGED_NAMING_RBD &&
            volname_parse_leased(c->ops->naming, json_get_string(c->args, "volume") ?: "", ret, NULL) >= 0)
                return 0;
        return args_volume(c->args, c->ops->naming, ret, c->err);
}

/* Replies with the name of a volume that the plugin made or renamed. */
int call_reply_volume(Call *c, const char *volname);
/* Replies with the JSON that a program has printed, and frees it. `r`: what running it has returned. */
int call_reply_output(Call *c, int r, struct storaged_proc_result *result, const char *action);

/* call-storage.c */
int call_check_config(Call *c);
int call_scan(Call *c);
int call_activate(Call *c);
int call_deactivate(Call *c);
int call_status(Call *c);
int call_survey(Call *c);
int call_health(Call *c);
int call_repair(Call *c);
int call_identify(Call *c);
/* The arguments "mark" and "name"; the members of the reply. */
int call_get_mark(Call *c, bool needs_name, struct storaged_identify_spec *ret);
void call_add_identity(StrBuf *b, struct storaged_identity *id);

/* call-secrets.c: makes a file of each member of the argument "secret_texts", and puts its path into `to`. */
typedef VEC(int) SecretFiles;
int call_place_secrets(Call *c, json_object *to, SecretFiles *files);
void call_close_secrets(SecretFiles *files);

/* call-try.c */
int call_try(Call *c);

/* call-action.c */
int call_act(Call *c);

/* call-list.c */
int call_list(Call *c);
int call_stat(Call *c);

/* call-volume.c */
int call_alloc(Call *c);
int call_free(Call *c);
int call_resize(Call *c);
int call_path(Call *c);
int call_prepare_activations(Call *c);
int call_activate_volume(Call *c);
int call_deactivate_volume(Call *c);
int call_inode(Call *c);
int call_holders(Call *c);
int call_fence(Call *c);
int call_snapshot(Call *c);
int call_rollback(Call *c);
int call_check_rollback(Call *c);
int call_check_delete_snapshot(Call *c);
int call_delete_snapshot(Call *c);
int call_prepare_merge(Call *c);
int call_reclaim(Call *c);
int call_list_snapshots(Call *c);
int call_clone(Call *c);
int call_template(Call *c);
int call_rename(Call *c);
int call_set_notes(Call *c);
int call_set_protected(Call *c);

/* call-chain.c */
int call_list_chain(Call *c);
int call_step_chain(Call *c);

/* call-stream.c */
int call_export(Call *c);
int call_import(Call *c);
int call_upload(Call *c);
/* The arguments "content" and "filename", checked. */
int call_file_name(Call *c, uint32_t *ret_content, const char **ret_name);

/* call-partial.c */
int call_partial_append(Call *c);
int call_partial_rest(Call *c);
int call_partial_finish(Call *c);
int call_partial_discard(Call *c);
int call_partial_list(Call *c);
int call_partial_remove(Call *c);

/* call-copy.c */
/* The members "checksum" and "resume" of a reply. */
void call_add_sums(StrBuf *b, const CopySum *sum, const CopySum *read_back);
int call_copy(Call *c);
int call_compare_tree(Call *c);
int call_clear(Call *c);

/* call-backup.c */
int call_backup_begin(Call *c);
int call_backup_publish(Call *c);
int call_backup_discard(Call *c);
int call_backup_read(Call *c);
int call_backup_mark(Call *c);
int call_backup_list(Call *c);
/* Ends the call "free" of a guest backup: removes the layers that no other backup needs. */
int call_backup_freed(Call *c);

/* call-backup-inventory.c */
int call_backup_inventory(Call *c);
int call_backup_shared(Call *c);

/* call-backup-move.c */
int call_backup_fetch(Call *c);
int call_backup_place(Call *c);

/* call-backup-write.c */
int call_backup_write(Call *c);

/* call-backup-disk.c */
int call_backup_check(Call *c);
int call_backup_send(Call *c);

/* call-image.c. The texts in *ret are borrowed from the call's arguments. */
int call_find_image(Call *c, struct storaged_disk *ret);
int call_image_send(Call *c);

/* call-attributes.c */
int call_copy_attributes(Call *c);
/* Does the same for one file of a guest backup. Appends what the target can't keep to the reply's open array. */
int call_copy_backup_attributes(Call *c, const char *from, const char *to);

/* call-appliance.c */
int call_appliance(Call *c);

/* call-fetch.c */
int call_fetch(Call *c);
int call_query_url(Call *c);
