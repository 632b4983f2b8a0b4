/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes jobs.cfg, and takes the same input as a schedule. The next time of a schedule must be in the future. */
#include <assert.h>

#include "modules/guest-backup/job-config.h"

#define NOW 1798941600

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        AUTO(backup_jobs_deinit) BackupJobs jobs = { 0 };
        struct storaged_error err = STORAGED_ERROR_INIT;
        Calendar calendar;

        if (text && calendar_parse(text, &calendar, &err) >= 0)
                assert(calendar_next(&calendar, NOW) > NOW);
        if (backup_jobs_parse((const char *) data, size, &jobs, NULL) < 0)
                return 0;
        VEC_EACH (job, &jobs) {
                AUTO_JSON *row = backup_job_to_json(job, NOW);
                AUTO(strbuf_deinit) StrBuf rest = STRBUF_INIT;

                assert(json_get_int(row, "next-run", NOW + 1) > NOW);
                if (backup_job_selects(job, "web", "uuid", "n1"))
                        free(backup_job_list_excluded_disks(job, "web", "uuid"));
                (void) backup_jobs_edit(&(BackupJobEdit) { BACKUP_JOB_REMOVE, job->id }, (const char *) data, size,
                                        &rest, &err);
        }
        return 0;
}
