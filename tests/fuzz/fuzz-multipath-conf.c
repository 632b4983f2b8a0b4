/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The configuration of multipath: the first byte picks the reader, or the edit of one LUN in a file that may say
 * anything. multipath.cfg of the cluster is written by whoever may write there, multipath.conf and the overrides by
 * hand. What multipath.cfg is accepted as has to come out as a drop-in that the other reader understands, key by key,
 * and that says nothing but what was asked for.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "multipath/cfg.c"
#include "multipath/conf.c"
#include "multipath/settings.c"
#include "common/vpd.c"

#include "modules/san/multipath/multipath-entries.h"
#include "modules/san/multipath/multipath-text.h"
#include "wire/wwid.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

typedef struct Seen {
        const Cfg *cfg;
        size_t n_wwids, n_values;
} Seen;

static int check_word(void *userdata, const char *section, const char *key, const char *value)
{
        Seen *s = userdata;

        if (strcmp(section, "defaults") != 0 && strcmp(section, "multipaths/multipath") != 0)
                abort(); /* a value broke out of its place */
        if (strchr(key, '-') || strchr(value, '"') || strchr(value, '\n'))
                abort();
        if (strcmp(section, "defaults") == 0)
                return 0;
        if (strcmp(key, "wwid") != 0) {
                s->n_values++;
                return 0;
        }
        if (s->n_wwids >= s->cfg->n_wwids || strcmp(s->cfg->wwids[s->n_wwids++], value) != 0)
                abort();
        return 0;
}

static void try_cfg(const char *text, size_t size)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Cfg c = { 0 };
        Seen seen = { &c, 0, 0 };
        char *drop_in = NULL;
        size_t len = 0, n_own = 0;
        FILE *f;

        if (cfg_parse(text, size, "n1", &c, &err) < 0) {
                if (!strncmp(err.text, "line ", 5) || !err.text[0]) /* out of memory says nothing */
                        return;
                abort();
        }
        f = open_memstream(&drop_in, &len);
        cfg_render(&c, NULL, NULL, NULL, f);
        (void) fclose(f);
        if (conf_read(drop_in, len, check_word, &seen, &err) != 0 || seen.n_wwids != c.n_wwids)
                abort();
        for (size_t i = 0; i < c.n_pairs; i++)
                n_own += c.pairs[i].section[0] != '\0';
        if (seen.n_values != n_own)
                abort();
        free(drop_in);
        cfg_deinit(&c);
}

/* A LUN that was allowed is there until it is taken out, and a WWID is its own form. */
static void try_edit(const char *text, size_t size)
{
        static const char wwid[] = "3600a098000000000000000000000abcd";
        StrBuf with = STRBUF_INIT, again = STRBUF_INIT, without = STRBUF_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        char name[300], read[WWID_SIZE], twice[WWID_SIZE], *clean = NULL;

        if (multipath_text_read_cfg("f", text, size, &clean, &err) < 0)
                return; /* nobody writes to such a file */
        free(clean);
        if (multipath_text_allow(text, size, wwid, NULL, &with) < 0)
                abort();
        if (multipath_text_allow(with.data, with.len, wwid, NULL, &again) != 0 || again.len != with.len)
                abort();
        if (multipath_text_disallow(with.data, with.len, wwid, &without) != 1)
                abort();
        strbuf_deinit(&again);
        if (multipath_text_disallow(without.data ? without.data : "", without.len, wwid, &again) != -ENOENT)
                abort();
        strbuf_deinit(&with);
        strbuf_deinit(&again);
        strbuf_deinit(&without);
        (void) snprintf(name, sizeof(name), "%.*s", (int) (size < 299 ? size : 299), text);
        if (wwid_read(name, read, &err) == 0 && wwid_read(read, twice, &err) == 0 && strcmp(read, twice) != 0)
                abort();
}

/* What was written can be parsed again, and all of storaged's own keys can be taken out. */
static void try_entries(const char *text, size_t size)
{
        AUTO(multipath_entries_deinit) MultipathEntries first = { 0 }, second = { 0 }, extras = { 0 };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(freep) char *written = NULL;

        if (multipath_entries_parse(&first, text, size, NULL) < 0)
                return;
        written = multipath_entries_to_text(&first);
        if (multipath_entries_parse(&second, written, strlen(written), NULL) < 0 ||
            multipath_entries_copy_own(&second, &extras) < 0)
                abort();
        (void) multipath_entries_drop_own(&second);
        if (multipath_entries_drop_own(&second))
                abort();
        multipath_entries_write_missing(&second, &extras, &b);
        multipath_entries_summarize(&second, &b);
}

/* A drop-in that was accepted comes out with the same settings. */
static void try_settings(const char *bytes, size_t size)
{
        AUTO(settings_deinit) Settings first = { 0 }, second = { 0 };
        AUTO(freep) char *text = strndup(bytes, size), *written = NULL;

        if (settings_read(&first, text, NULL) < 0)
                return;
        written = settings_render(&first);
        if (settings_read(&second, written, NULL) < 0 || second.n != first.n)
                abort();
}

static int check_form(void *userdata, const char *section, const char *key, const char *value)
{
        (void) userdata;
        if (!section[0] || strlen(section) >= 3 * 256 || !key[0] || strlen(key) >= 256 || strlen(value) >= 256)
                abort();
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        char *copy;

        if (size < 1)
                return 0;
        copy = malloc(size > 1 ? size - 1 : 1); /* exactly as long as it is: what reads on is found out */
        memcpy(copy, data + 1, size - 1);
        if (data[0] % 4 == 2)
                try_edit(copy, size - 1);
        else if (data[0] % 2)
                try_cfg(copy, size - 1);
        else
                (void) conf_read(copy, size - 1, check_form, NULL, NULL);
        try_entries(copy, size - 1);
        try_settings(copy, size - 1);
        free(copy);
        return 0;
}
