/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file itself is never copied: its comments, its ignored lines and the types of other vendors may hold secrets. */
#include "modules/report/storage-cfg.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "modules/report/redact.h"

/* Mount options of NFS, SMB and CephFS. */
static const char *const harmless_options[] = {
        "ac",          "acdirmax",     "acdirmin",  "acregmax",   "acregmin", "actimeo",
        "async",       "cache",        "fsc",       "hard",       "intr",     "local_lock",
        "lookupcache", "minorversion", "mountport", "mountproto", "ms_mode",  "nconnect",
        "nfsvers",     "noac",         "noatime",   "nobrl",      "nocto",    "nodiratime",
        "nolock",      "noserverino",  "port",      "proto",      "rdma",     "recover_session",
        "relatime",    "retrans",      "ro",        "rsize",      "rw",       "seal",
        "sec",         "soft",         "softerr",   "softreval",  "sync",     "tcp",
        "timeo",       "udp",          "vers",      "wsize",      "xprtsec",
};

static bool is_harmless_option(const char *option)
{
        size_t len = strcspn(option, "=");

        for (size_t i = 0; i < ELEMENTSOF(harmless_options); i++)
                if (strlen(harmless_options[i]) == len && strncmp(option, harmless_options[i], len) == 0)
                        return true;
        return false;
}

static void add_mount_options(StrBuf *b, const char *value)
{
        AUTO(strlist_deinit) StrList options = STRLIST_INIT;

        alloc_check(strlist_split(&options, value, ",") >= 0);
        for (size_t i = 0; i < options.n; i++)
                strbuf_addf(b, "%s%s", i > 0 ? "," : "",
                            is_harmless_option(options.items[i]) ? options.items[i] : REDACTED);
}

static void add_storage(StrBuf *b, const StorageConfig *s)
{
        size_t n_left_out = 0;

        strbuf_addf(b, "%s: %s\n", s->type_name, s->id);
        for (size_t i = 0; i < s->n_pairs; i++) {
                const ConfigPair *pair = &s->pairs[i];
                const Property *property = s->type ? type_find_property(s->type, pair->key) : NULL;
                bool is_implied = s->type && pair->is_default;
                bool is_public = property && !pair->is_unknown && !(property->flags & STORAGED_PROPERTY_SECRET);

                if (!is_public && !is_implied) {
                        n_left_out++;
                        continue;
                }
                strbuf_addf(b, "\t%s ", pair->key);
                if (str_eq(pair->key, "options"))
                        add_mount_options(b, pair->value);
                else
                        strbuf_adds(b, pair->value);
                strbuf_addc(b, '\n');
        }
        if (n_left_out > 0)
                strbuf_addf(b, "\t# unknown or invalid lines, which are left out: %zu\n", n_left_out);
        strbuf_addc(b, '\n');
}

char *storage_cfg_for_report(const Config *config)
{
        StrBuf b = STRBUF_INIT;

        for (size_t i = 0; i < config->n_storages; i++)
                add_storage(&b, config->storages[i]);
        alloc_check(strbuf_error(&b) == 0);
        return strbuf_take(&b);
}
