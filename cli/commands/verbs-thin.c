/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm thin-disk list. */
#include "cli/output.h"
#include "cli/verbs.h"

static void show_thin_disks(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Guest", .key = "guest", .fits_title = true },
                { .title = "Volume", .key = "volid", .fits_title = true },
                { .title = "Error", .key = "error" },
        };

        (void) c;
        if (json_object_array_length(data) > 0)
                output_array(columns, sizeof(columns) / sizeof(columns[0]), data);
}

static const Verb thin_verbs[] = {
        { .name = "thin-disk list",
          .text = "List the thin disks of a node's guests, which need storaged in order to grow. If a storage does not "
                  "answer, all its qcow2 disks are listed, with the error.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/thin-disks",
          .show = show_thin_disks,
          .empty = "No guest of the node has a thin disk.",
          .subject = SUBJECT_GUESTS },
        { 0 },
};

const CommandTable thin_commands[] = { { PROGRAM_PVESM, thin_verbs }, { 0 } };
