/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records who last changed a storage through storaged, in priv/storaged/changes/STORAGE: {"revision", "user", "node",
 * "time"}. Editors and other programs don't update that file, so it is used only while its revision matches the
 * storage's.
 */
#include "core/storage/revision.h"

#include <errno.h>
#include <time.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "wire/json-literal.h"

static int add_revision(json_object *o, const StorageConfig *s)
{
        AUTO_JSON *properties = storage_config_to_json(s);
        const char *text = properties ? json_text(properties) : NULL;
        char digest[DIGEST_SHA1_HEX];

        if (!text)
                return -ENOMEM;
        digest_sha1_hex(text, strlen(text), digest);
        JSON_SET(o, J_STRING("revision", digest));
        return 0;
}

void job_note_revision(Job *j, const char *storage, const StorageConfig *s, const char *user)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *note = json_empty_object();
        int r;

        if (!s) {
                r = job_record_remove(j, &change_record_kind, storage, job_get_lock(j), &why);
        } else {
                alloc_check(add_revision(note, s) >= 0);
                JSON_SET(note, J_STRING("user", user), J_STRING("node", job_get_core(j)->node),
                         J_INT("time", time(NULL)));
                r = job_record_write(j, &change_record_kind, storage, note, job_get_lock(j), &why);
        }
        if (r < 0)
                log_warning("storage '%s': can't note who changed it: %s", storage, why.text);
}

int job_describe_revision(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        const Config *config = job_get_core(j)->config;
        const StorageConfig *s = config_find(config, storage);
        AUTO_JSON *o = json_empty_object(), *note = NULL;

        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        if (add_revision(o, s) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        JSON_SET(o, J_VALUE("config", json_checked(storage_config_to_api(s, config->digest))));
        /* Ignore a failed read: the author of the last change then merely stays unknown. */
        (void) job_record_read(j, &change_record_kind, storage, &note, err);
        if (str_eq(json_get_string(note, "revision"), json_get_string(o, "revision")))
                (void) json_copy_members(o, note, (const char *const[]) { "user", "node", "time", NULL });
        *ret = TAKE(o);
        return 0;
}

int job_check_revision(Job *j, const char *storage, const char *revision, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO_JSON *now = json_empty_object();
        AUTO_JSON *theirs = NULL;

        if (s && add_revision(now, s) >= 0 && str_eq(json_get_string(now, "revision"), revision))
                return 0; /* the job has not yielded, so the revision is still current for the caller */
        TRY(job_describe_revision(j, storage, &theirs, err));
        if (!json_get_string(theirs, "user"))
                return error_set(
                        err, -EBUSY,
                        PUBLIC_MSG(STORAGE_CHANGED, "storage '%s' was changed meanwhile: read it again", storage),
                        storage);
        return error_set(err, -EBUSY,
                         PUBLIC_MSG(STORAGE_CHANGED_BY, "storage '%s' was changed by %s meanwhile: read it again",
                                    storage, user),
                         storage, json_get_string(theirs, "user"));
}
