/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/report/report.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "modules/report/stored-secrets.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define FILE_MAX (4u << 20)
#define JSON_FOR_PEOPLE (JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED | JSON_C_TO_STRING_NOSLASHESCAPE)

void report_deinit(Report *report)
{
        VEC_EACH (file, &report->files) {
                free(file->name);
                free(file->about);
                json_object_put(file->content);
                free(file->error);
        }
        VEC_DEINIT(&report->files);
        strlist_deinit(&report->warnings);
}

void report_add(Report *report, const char *folder, const char *name, const char *about, json_object *content,
                const char *error)
{
        ReportFile file = {
                .name = folder ? xasprintf("%s/%s", folder, name) : xstrdup(name),
                .about = xstrdup(about),
                .content = json_object_get(content),
                .error = xstrdup(error),
        };

        VEC_APPEND(&report->files, file);
}

/* The caller frees the result. */
static char *get_clean_text(json_object *content, const Secrets *secrets)
{
        AUTO_JSON *clean = redact_json(secrets, content);

        if (json_object_is_type(clean, json_type_string))
                return xstrdup(json_object_get_string(clean));
        return xasprintf("%s\n", json_object_to_json_string_ext(clean, JSON_FOR_PEOPLE));
}

static json_object *file_to_json(const ReportFile *file, const Secrets *secrets)
{
        AUTO(freep) char *text = file->content ? get_clean_text(file->content, secrets) : NULL;
        AUTO(freep) char *error = file->error ? redact_text(secrets, file->error) : NULL;

        /* Cut only now, because the first half of a secret would not be recognized. */
        if (text && strlen(text) > FILE_MAX) {
                text[FILE_MAX] = '\0';
                if (!error)
                        error = xasprintf(MSG(REPORT_FILE_CUT, "only the first %u MiB are included"), FILE_MAX >> 20);
        }
        return JSON_OBJECT(J_STRING("name", file->name), J_STRING("about", file->about), J_STRING("text", text),
                           J_STRING("error", error));
}

static int compare_files(const void *a, const void *b)
{
        const ReportFile *x = a, *y = b;

        return strcmp(x->name, y->name);
}

int job_report_finish(Job *j, Report *report, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(secrets_deinit) Secrets secrets = { 0 };
        AUTO_JSON *files = json_array(), *warnings = json_array();

        /* The logs matter most when the cluster directory fails, so that failure does not withhold them. */
        if (job_read_stored_secrets(j, &secrets, &why) < 0) {
                AUTO(freep)
                char *warning =
                        xasprintf(MSG(REPORT_NOT_COMPARED, "node '%s' could not search the report for its stored "
                                                           "secrets (%s): read the logs before you pass it on"),
                                  job_get_core(j)->node, why.text);

                strlist_append(&report->warnings, warning);
        }
        TRY(job_check_stop(j, err));

        if (report->files.n > 1)
                qsort(report->files.items, report->files.n, sizeof(ReportFile), compare_files);
        VEC_EACH (file, &report->files) {
                json_array_append(files, file_to_json(file, &secrets));
                TRY(job_sleep(j, 1, err)); /* lets the event loop run between the files */
        }
        for (size_t i = 0; i < report->warnings.n; i++)
                alloc_check(json_push_unique(warnings, report->warnings.items[i]) >= 0);
        *ret = JSON_OBJECT(J_STRING("node", job_get_core(j)->node), J_VALUE("files", TAKE(files)),
                           J_VALUE("warnings", TAKE(warnings)));
        return 0;
}
