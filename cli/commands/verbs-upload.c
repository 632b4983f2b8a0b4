/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm transfer: unfinished uploads and downloads. */
#include "cli/run.h"
#include "cli/verbs.h"

static void show_uploads(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "ID", .key = "id", .fits_title = true },
                { .title = "Volid", .key = "volid", .fits_title = true },
                { .title = "Arrived", .key = "offset", .is_bytes = true, .fits_title = true, .is_right = true },
                { .title = "Size", .key = "size", .is_bytes = true, .fits_title = true, .is_right = true },
                { .title = "User", .key = "user", .fits_title = true },
                { .title = "Node", .key = "node", .fits_title = true },
        };

        (void) c;
        output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static const Param human_params[] = { P_HUMAN, P_END };

static const Param transfer_remove_params[] = {
        { .name = "id", .text = "ID of the upload, as in the list." },
        P_END,
};

static const Verb upload_verbs[] = {
        { .name = "transfer list",
          .text = "List unfinished uploads and downloads.",
          .arguments = "storage",
          .params = human_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = STORAGE "/uploads",
          .show = show_uploads,
          .empty = "No upload or download is unfinished.",
          .subject = SUBJECT_MOVING },
        { .name = "transfer remove",
          .text = "Remove an unfinished upload or download.",
          .arguments = "storage id",
          .params = transfer_remove_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = STORAGE "/uploads/{id}" },
        { 0 },
};

const CommandTable upload_commands[] = { { PROGRAM_PVESM, upload_verbs }, { 0 } };
