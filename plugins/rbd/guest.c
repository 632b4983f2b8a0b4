/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads `ostype` from the first section of a guest's configuration; the other sections are its snapshots. During a
 * migration the file still belongs to the source node, so we search all nodes.
 */
#include "rbd/krbd.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/textfile.h"

#define CONFIG_MAX (1u << 20)

/* Returns true if the guest's `ostype` begins with w. Only the Windows types do: wxp, w2k8, win10, … */
static bool is_windows(const char *path)
{
        AUTO(fclosep) FILE *f = fopen(path, "re");
        AUTO(textfile_deinit) TextFile text = TEXTFILE_INIT;
        AUTO(freep) char *bytes = malloc(CONFIG_MAX);
        char type[16];

        if (!f || !bytes || textfile_read(bytes, fread(bytes, 1, CONFIG_MAX, f), TEXTFILE_TRIM, &text) < 0)
                return false;
        for (size_t i = 0; i < text.n_lines && text.lines[i].s[0] != '['; i++)
                if (text.lines[i].len > strlen("ostype:") && sscanf(text.lines[i].s, "ostype: %15s", type) == 1)
                        return type[0] == 'w';
        return false;
}

bool guest_is_windows(const char *root, uint32_t vmid)
{
        char pattern[512];
        glob_t found = { 0 };
        bool r = false;

        (void) snprintf(pattern, sizeof(pattern), "%.400s/etc/pve/nodes/*/qemu-server/%u.conf", root, vmid);
        if (glob(pattern, GLOB_NOSORT, NULL, &found) == 0)
                r = is_windows(found.gl_pathv[0]);
        globfree(&found);
        return r;
}
