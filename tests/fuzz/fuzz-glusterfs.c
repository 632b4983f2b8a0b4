/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the GlusterFS parsers for sources in the mount table, the client's log and state, and lists of volumes. */
#include "glusterfs/texts.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int check_row(void *userdata, const struct storaged_pair *pairs, size_t n)
{
        if (strchr("-", pairs[0].value[0]) || strpbrk(pairs[0].value, ",/: \n"))
                abort();
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);
        struct storaged_error err = STORAGED_ERROR_INIT;
        char server[GLUSTER_HOST_MAX];

        if (gluster_parse_source(text, "vm", server) && (!str_skip(text, server) || str_ends_with(text, "vm2")))
                abort();
        (void) gluster_explain_log(text, &err);
        (void) gluster_parse_state(text, "up");
        return gluster_parse_list(text, check_row, NULL);
}
