/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/job-config.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/parse.h"
#include "base/sorted.h"
#include "base/try.h"
#include "core/storage/limit.h"
#include "core/volume/prune.h"
#include "wire/backup-manifest.h"
#include "wire/config/section-edit.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define SECTION_TYPE "vzdump"
#define NUMBER_MAX (UINT64_C(1) << 40)

/* --- reading one job */

static int fail_value(const BackupJob *job, const char *key, const char *wanted, struct storaged_error *err)
{
        return error_set_param(err, -EINVAL, key, MSG(INVALID_VALUE_FOR_USE, "invalid value '%.64s' for %s: use a %s"),
                               json_get_string(job->pairs, key), key, wanted);
}

/* These two leave *value unchanged if the job lacks the key. */
static int read_flag(const BackupJob *job, const char *key, bool *value, struct storaged_error *err)
{
        const char *text = json_get_string(job->pairs, key);

        return text && parse_bool(text, value) < 0 ? fail_value(job, key, "boolean", err) : 0;
}

static int read_number(const BackupJob *job, const char *key, int64_t *value, struct storaged_error *err)
{
        const char *text = json_get_string(job->pairs, key);
        uint64_t number;

        if (!text)
                return 0;
        if (parse_u64(text, &number) < 0 || number > NUMBER_MAX)
                return fail_value(job, key, "number", err);
        *value = (int64_t) number;
        return 0;
}

/* Splits only at commas, because the name of a guest may have blanks. */
static void read_list(const BackupJob *job, const char *key, StrList *ret)
{
        AUTO(strlist_deinit) StrList items = STRLIST_INIT;

        alloc_check(strlist_split(&items, json_get_string(job->pairs, key) ?: "", ",") >= 0);
        VEC_EACH (item, &items)
                strlist_append(ret, *item + strspn(*item, " "));
}

static int read_selection(BackupJob *job, struct storaged_error *err)
{
        TRY(read_flag(job, "all", &job->takes_all, err));
        read_list(job, "vmid", &job->guests);
        read_list(job, "exclude", &job->excluded);
        read_list(job, "exclude-disks", &job->excluded_disks);
        strlist_sort(&job->guests);
        strlist_sort(&job->excluded);
        if (job->takes_all == (job->guests.n > 0))
                return error_set_param(
                        err, -EINVAL, "vmid",
                        MSG(JOB_NEEDS_GUESTS, "a job needs either a list of guests in 'vmid', or 'all'"));
        if (!job->takes_all && job->excluded.n > 0)
                return error_set_param(err, -EINVAL, "exclude",
                                       MSG(EXCLUDE_NEEDS_ALL, "'exclude' works only with 'all'"));
        VEC_EACH (disk, &job->excluded_disks) {
                const char *colon = strrchr(*disk, ':');

                if (!colon || colon == *disk || !manifest_slot_is_valid(colon + 1))
                        return error_set_param(
                                err, -EINVAL, "exclude-disks",
                                MSG(INVALID_EXCLUDED_DISK, "invalid disk '%.128s': use GUEST:DISK, such as web:vdb"),
                                *disk);
        }
        return 0;
}

static int read_count(const BackupJob *job, const char *key, int64_t max, int64_t *value, struct storaged_error *err)
{
        AUTO(freep) char *wanted = xasprintf("number from 1 to %jd", (intmax_t) max);

        if (read_number(job, key, value, err) < 0 || *value < 1 || *value > max)
                return fail_value(job, key, wanted, err);
        return 0;
}

/* Proxmox VE names an algorithm in `compress`. Each of them turns ours on. */
static int read_chain_options(BackupJob *job, struct storaged_error *err)
{
        const char *algorithm = json_get_string(job->pairs, "compress");

        job->chain = (ChainOptions) CHAIN_OPTIONS_DEFAULT;
        TRY(read_count(job, "chain", MANIFEST_LAYERS_MAX, &job->chain.length, err));
        TRY(read_count(job, "compare-every", COMPARE_EVERY_MAX, &job->chain.compare_every, err));
        job->chain.is_compressed = str_eq(algorithm, "zstd") || str_eq(algorithm, "gzip") || str_eq(algorithm, "lzo");
        return job->chain.is_compressed ? 0 : read_flag(job, "compress", &job->chain.is_compressed, err);
}

static int read_job(BackupJob *job, struct storaged_error *err)
{
        int64_t grace_minutes = BACKUP_JOB_GRACE_MINUTES;
        bool removes = true;

        job->is_enabled = true;
        job->bwlimit = LIMIT_UNSET;
        job->storage = json_get_string(job->pairs, "storage");
        job->node = json_get_string(job->pairs, "node");
        job->retention = json_get_string(job->pairs, "prune-backups");
        TRY(read_flag(job, "enabled", &job->is_enabled, err));
        TRY(read_flag(job, "remove", &removes, err));
        job->keeps_all = !removes;
        TRY(calendar_parse(json_get_string(job->pairs, "schedule") ?: "", &job->calendar, err));
        if (!job->storage || !storage_id_is_valid(job->storage, strlen(job->storage)))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(JOB_NEEDS_STORAGE, "a job needs the id of a storage"));
        if (job->retention)
                TRY(prune_rule_parse(job->retention, &(PruneRule) { 0 }, err));
        TRY(read_number(job, "bwlimit", &job->bwlimit, err));
        TRY(read_number(job, "overdue-after", &grace_minutes, err));
        job->grace_s = grace_minutes * 60;
        TRY(read_chain_options(job, err));
        return read_selection(job, err);
}

/* The keys that a job obeys, and those of Proxmox VE that change nothing in what is saved or kept. */
static bool is_accounted_for(const SectionPair *pair)
{
        static const char *const keys[] = {
                "all",           "bwlimit",        "chain",
                "comment",       "compare-every",  "compress",
                "enabled",       "exclude",        "exclude-disks",
                "node",          "overdue-after",  "prune-backups",
                "remove",        "schedule",       "storage",
                "vmid",          "fleecing",       "ionice",
                "lockwait",      "notes-template", "pbs-change-detection-mode",
                "performance",   "pigz",           "quiet",
                "repeat-missed", "stdexcludes",    "tmpdir",
                "zstd",
        };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (str_eq(pair->key, keys[i]))
                        return true;
        if (str_eq(pair->key, "mode"))
                return str_eq(pair->value, "snapshot");
        if (str_eq(pair->key, "protected"))
                return str_eq(pair->value, "0");
        /* Failures raise alarms, which go to the cluster's notification targets. */
        return str_skip(pair->key, "notification-") || str_skip(pair->key, "mail");
}

static void add_pair(BackupJob *job, const SectionPair *pair)
{
        AUTO(freep) char *doubt = NULL;
        char key[64];

        (void) str_show(pair->key, strlen(pair->key), key, sizeof(key));
        if (json_get(job->pairs, pair->key))
                doubt = xasprintf(MSG(JOB_KEY_TWICE, "line %u replaces an earlier '%s': write one line"), pair->line,
                                  key);
        else if (!is_accounted_for(pair) || pair->value_len != strlen(pair->value))
                doubt = xasprintf(
                        MSG(JOB_KEY_NOT_OBEYED, "storaged does not obey '%s' in line %u: correct or remove that line"),
                        key, pair->line);
        if (doubt)
                strlist_append(&job->doubts, doubt);
        JSON_SET(job->pairs, J_STRING(pair->key, pair->value));
}

static void job_deinit(BackupJob *job)
{
        free(job->id);
        json_object_put(job->pairs);
        free(job->error);
        strlist_deinit(&job->guests);
        strlist_deinit(&job->excluded);
        strlist_deinit(&job->excluded_disks);
        strlist_deinit(&job->doubts);
}

/* Fills a zeroed job, which needs job_deinit() even if it is invalid. */
static int job_from_section(const Section *s, BackupJob *ret, struct storaged_error *err)
{
        ret->id = xstrdup(s->id);
        ret->pairs = json_empty_object();
        for (size_t i = 0; i < s->n_pairs; i++)
                add_pair(ret, &s->pairs[i]);
        return read_job(ret, err);
}

/* --- reading the file */

void backup_jobs_deinit(BackupJobs *jobs)
{
        VEC_EACH (job, jobs)
                job_deinit(job);
        VEC_DEINIT(jobs);
}

const BackupJob *backup_jobs_find(const BackupJobs *jobs, const char *id)
{
        VEC_EACH (job, jobs)
                if (str_eq(job->id, id))
                        return job;
        return NULL;
}

static void list_stray_lines(const SectionFile *file, StrList *ret)
{
        for (const SectionWarning *w = file->warnings; w < file->warnings + file->n_warnings; w++) {
                AUTO(freep) char *text = xasprintf(MSG(AT_LINE_OF_JOBS, "line %u: %s"), w->line, w->text);

                if (!w->is_harmless)
                        strlist_append(ret, text);
        }
        for (const Section *s = file->sections; s < file->sections + file->n_sections; s++) {
                AUTO(freep) char *text = NULL;

                if (str_eq(s->type, SECTION_TYPE) || str_eq(s->type, "realm-sync"))
                        continue;
                text = xasprintf(
                        MSG(UNKNOWN_TYPE_OF_JOB, "line %u: there are no jobs of the type '%.64s': write 'vzdump'"),
                        s->line, s->type);
                strlist_append(ret, text);
        }
}

int backup_jobs_parse(const char *text, size_t len, BackupJobs *ret, StrList *stray)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO_JSON *ids = json_empty_object();

        TRY(section_edit_begin(&e, text, len, 0));
        for (size_t i = 0; i < e.file.n_sections; i++) {
                const Section *s = &e.file.sections[i];
                struct storaged_error why = STORAGED_ERROR_INIT;
                BackupJob job = { 0 };

                if (!str_eq(s->type, SECTION_TYPE))
                        continue;
                if (job_from_section(s, &job, &why) < 0)
                        job.error = xstrdup(why.text);
                else if (json_get(ids, job.id))
                        job.error = xstrdup(MSG(JOB_ID_TWICE, "an earlier job has the same id"));
                JSON_SET(ids, J_BOOL01(job.id, true));
                VEC_APPEND(ret, job);
        }
        if (stray)
                list_stray_lines(&e.file, stray);
        return 0;
}

/* --- what a job means */

static bool names_guest(const StrList *list, const char *name, const char *uuid)
{
        return sorted_has(list, name) || sorted_has(list, uuid);
}

bool backup_job_selects(const BackupJob *job, const char *name, const char *uuid, const char *node)
{
        if (job->error || !job->is_enabled)
                return false;
        if (job->node && !str_eq(job->node, node))
                return false;
        return job->takes_all ? !names_guest(&job->excluded, name, uuid) : names_guest(&job->guests, name, uuid);
}

char *backup_job_list_excluded_disks(const BackupJob *job, const char *name, const char *uuid)
{
        AUTO(strbuf_deinit) StrBuf slots = STRBUF_INIT;

        VEC_EACH (disk, &job->excluded_disks) {
                const char *colon = strrchr(*disk, ':');
                AUTO(freep) char *guest = xstrndup(*disk, (size_t) (colon - *disk));

                if (str_eq(guest, name) || str_eq(guest, uuid))
                        strbuf_addf(&slots, "%s%s", slots.len > 0 ? "," : "", colon + 1);
        }
        alloc_check(strbuf_error(&slots) >= 0);
        return xstrdup(slots.data ?: "");
}

json_object *backup_job_to_json(const BackupJob *job, int64_t now)
{
        static const char *const texts[] = { "schedule", "storage",       "vmid",          "exclude",
                                             "node",     "exclude-disks", "prune-backups", "comment" };
        const bool is_active = !job->error && job->is_enabled;
        const int64_t next = is_active ? calendar_next(&job->calendar, now) : CALENDAR_NEVER;
        json_object *o = JSON_OBJECT(J_STRING("id", job->id), J_STRING("type", SECTION_TYPE),
                                     J_BOOL01("enabled", job->is_enabled), J_BOOL01("all", job->takes_all));

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                JSON_SET(o, J_COPY(texts[i], job->pairs));
        JSON_SET(o, J_IF(job->bwlimit != LIMIT_UNSET, J_INT("bwlimit", job->bwlimit)),
                 J_IF(json_get(job->pairs, "overdue-after") && !job->error, J_INT("overdue-after", job->grace_s / 60)),
                 J_IF(next != CALENDAR_NEVER, J_INT("next-run", next)), J_STRING("error", job->error));
        if (!job->error)
                JSON_SET(o, J_INT("chain", job->chain.length), J_INT("compare-every", job->chain.compare_every),
                         J_BOOL01("compress", job->chain.is_compressed));
        return o;
}

/* --- editing the file */

int backup_job_fail_missing(const char *id, struct storaged_error *err)
{
        return error_set_param(err, -ENOENT, "id",
                               MSG(NO_BACKUP_JOB, "there is no backup job '%s': see `pvesm backup-job list`"), id);
}

/* Finds the first section with that id. The ids of all types of jobs are unique together. */
static const Section *find_section(const SectionFile *file, const char *id)
{
        for (size_t i = 0; i < file->n_sections; i++)
                if (str_eq(file->sections[i].id, id))
                        return &file->sections[i];
        return NULL;
}

static int check_result(const char *id, const StrBuf *text, struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        AUTO(job_deinit) BackupJob job = { 0 };
        const Section *s;

        if (section_edit_begin(&e, text->data, text->len, 0) < 0)
                return error_oom(err);
        s = find_section(&e.file, id);
        return s ? job_from_section(s, &job, err) : backup_job_fail_missing(id, err);
}

int backup_jobs_edit(const BackupJobEdit *edit, const char *text, size_t len, StrBuf *to, struct storaged_error *err)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        const Section *s;
        StrBuf *lines;
        int r = section_edit_begin(&e, text, len, SECTION_EDIT_SEPARATE);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), "jobs.cfg", strerror(-r));
        s = find_section(&e.file, edit->id);
        if (edit->op == BACKUP_JOB_ADD && s)
                return error_set_param(
                        err, -EEXIST, "id",
                        MSG(BACKUP_JOB_EXISTS, "the job '%s' exists: change it with `pvesm backup-job set`"), edit->id);
        if (edit->op != BACKUP_JOB_ADD && (!s || !str_eq(s->type, SECTION_TYPE)))
                return backup_job_fail_missing(edit->id, err);
        if (edit->op == BACKUP_JOB_REMOVE) {
                section_edit_remove(&e, s);
                return section_edit_finish(&e, to) < 0 ? error_oom(err) : 0;
        }
        lines = section_edit_extend(&e, s, SECTION_TYPE, edit->id);
        json_object_object_foreach (edit->pairs, key, value) {
                section_edit_unset(&e, s, key);
                if (value)
                        strbuf_addf(lines, "\t%s %s\n", key, json_object_get_string(value));
        }
        return section_edit_finish(&e, to) < 0 ? error_oom(err) : check_result(edit->id, to, err);
}
