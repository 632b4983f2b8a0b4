/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A support report while it is collected. Its only way out is job_report_finish(), which removes the secrets. */
#include "base/vec.h"
#include "core/job/job.h"

typedef struct ReportFile {
        char *name;           /* its path in the archive */
        char *about;          /* what it contains, or NULL */
        json_object *content; /* a string is the file's text, any other value is written as JSON; NULL: missing */
        char *error;          /* why the content is missing or incomplete, or NULL */
} ReportFile;

typedef struct Report {
        unsigned timeout_s; /* for each source */
        VEC(ReportFile) files;
        StrList warnings;
} Report;

void report_deinit(Report *report);
/* Adds FOLDER/NAME, or NAME if `folder` is NULL. Copies the texts, and takes a reference of its own to `content`. */
void report_add(Report *report, const char *folder, const char *name, const char *about, json_object *content,
                const char *error);
/* Returns the answer of the routes: the files as texts without secrets, sorted by name. */
int job_report_finish(Job *j, Report *report, json_object **ret, struct storaged_error *err);
