/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * multipath.cfg has sections `defaults: ID` and `wwid: WWID` with indented `key value` lines. That is Proxmox VE's
 * grammar with more keys. Dashes in keys become underscores for multipathd. Keys that are not in the table below are
 * errors, because a mistake in this file would reach every node within a second. The built-in defaults are what a
 * cluster needs: maps are named by WWID, only listed LUNs get a map, and I/O never hangs forever.
 */
#include "multipath/cfg.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/message.h"
#include "common/vpd.h"

#define QUEUE_SECONDS 120 /* the least that I/O waits: for an outage of 90 s, and for the paths to log in again */
#define POLLING_SECONDS 5 /* the default, ours and multipathd's */
#define LINE_SIZE 4096    /* a list of nodes can be long */

enum { IN_DEFAULTS = 1, IN_WWID = 2 };

/* A value is a number in the range, or one of the words. */
typedef struct CfgKey {
        const char *name;
        int where;
        long min, max; /* both 0: only words */
        const char *words;
} CfgKey;

static const CfgKey keys[] = {
        { "alias", IN_WWID, 0, 0, "*" },
        { "dev-loss-tmo", IN_DEFAULTS, 1, 86400, "" },
        { "failback", IN_DEFAULTS | IN_WWID, 1, 86400, "immediate manual followover" },
        { "fast-io-fail-tmo", IN_DEFAULTS, 1, 3600, "" },
        { "max-polling-interval", IN_DEFAULTS, 1, 3600, "" },
        /* `queue` is only for single LUNs, because I/O that hangs forever can't be stopped. */
        { "no-path-retry", IN_DEFAULTS, 0, 10000, "fail" },
        { "no-path-retry", IN_WWID, 0, INT_MAX, "fail queue" },
        { "nodes", IN_WWID, 0, 0, "" },
        { "path-checker", IN_DEFAULTS, 0, 0, "tur directio rdac emc_clariion hp_sw readsector0" },
        { "path-grouping-policy", IN_DEFAULTS | IN_WWID, 0, 0,
          "failover multibus group_by_serial group_by_prio group_by_node_name" },
        { "path-selector", IN_DEFAULTS | IN_WWID, 0, 0,
          "round-robin queue-length service-time historical-service-time" },
        { "paths-expected", IN_WWID, 1, INT_MAX, "" },
        { "polling-interval", IN_DEFAULTS, 1, 3600, "" },
        { "prio", IN_DEFAULTS | IN_WWID, 0, 0, "const alua ontap emc hp_sw hds rdac sysfs" },
        { "recheck-wwid", IN_DEFAULTS, 0, 0, "yes no" },
        { "reservation-key", IN_DEFAULTS | IN_WWID, 0, 0, "file" },
        { "rr-min-io-rq", IN_DEFAULTS | IN_WWID, 1, 100000, "" },
        { "rr-weight", IN_DEFAULTS | IN_WWID, 0, 0, "uniform priorities" },
        { "skip-kpartx", IN_DEFAULTS | IN_WWID, 0, 0, "yes no" },
};

/* No skip-kpartx: it is decided for each allowed LUN (partitions.c). */
static const struct {
        const char *key, *value;
} baseline[] = {
        { "user-friendly-names", "no" }, { "find-multipaths", "strict" }, { "recheck-wwid", "yes" },
        { "polling-interval", "5" },     { "no-path-retry", "24" },       { "fast-io-fail-tmo", "5" },
};

void cfg_deinit(Cfg *c)
{
        free(c->pairs);
        free(c->wwids);
        free(c->maps_partitions);
        free(c->has_site_retry);
        *c = (Cfg) { 0 };
}

static const CfgKey *key_find(const char *name, int where)
{
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (strcmp(keys[i].name, name) == 0 && (keys[i].where & where))
                        return &keys[i];
        return NULL;
}

static int is_alias(const char *s)
{
        size_t n = strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.");

        return n > 0 && s[n] == '\0' && isalnum((unsigned char) s[0]);
}

static int value_fits(const CfgKey *k, const char *value)
{
        size_t n = strlen(value);
        char *end;
        long v;

        if (strcmp(k->words, "*") == 0)
                return is_alias(value);
        for (const char *at = strstr(k->words, value); n > 0 && at; at = strstr(at + 1, value))
                if ((at == k->words || at[-1] == ' ') && (at[n] == ' ' || at[n] == '\0') && !strchr(value, ' '))
                        return 1;
        if (k->max == 0 || !isdigit((unsigned char) value[0]))
                return 0;
        errno = 0;
        v = strtol(value, &end, 10);
        return errno == 0 && *end == '\0' && v >= k->min && v <= k->max;
}

static int begin_section(Cfg *c, const char *type, const char *id, unsigned line, char section[static 256],
                         struct storaged_error *err)
{
        char(*more)[256];

        if (strcmp(type, "defaults") == 0) {
                section[0] = '\0';
                if (c->has_defaults++)
                        return error_set(err, -EINVAL,
                                         "line %u: " MSG(DUPLICATE_DEFAULTS_SECTION, "duplicate 'defaults' section"),
                                         line);
                return 0;
        }
        if (strcmp(type, "again") == 0) { /* the daemon uses this for another spelling of an earlier LUN */
                for (size_t i = 0; i < c->n_wwids; i++)
                        if (strcmp(c->wwids[i], id) == 0) {
                                memcpy(section, c->wwids[i], 256);
                                return 0;
                        }
        }
        if (strcmp(type, "wwid") != 0)
                return error_set(err, -EINVAL,
                                 "line %u: " MSG(UNKNOWN_SECTION_USE_DEFAULTS_WWID,
                                                 "unknown section '%.40s'; use 'defaults' or 'wwid'"),
                                 line, type);
        if (!vpd_wwid_is_valid(id))
                return error_set(err, -EINVAL, "line %u: " MSG(INVALID_WWID_WITH_HINT, "invalid WWID '%.60s'%s"), line,
                                 id,
                                 strchr(id, '#') ? MSG(PUT_COMMENTS_OWN_LINE, "; put comments on their own line") : "");
        if (c->n_wwids == CFG_LUNS_MAX)
                return error_set(err, -EINVAL, "line %u: " MSG(MORE_THAN_LUNS, "more than %u LUNs"), line,
                                 CFG_LUNS_MAX);
        for (size_t i = 0; i < c->n_wwids; i++)
                if (strcmp(c->wwids[i], id) == 0)
                        return error_set(err, -EINVAL, "line %u: " MSG(DUPLICATE_WWID, "duplicate WWID %.60s"), line,
                                         id);
        more = reallocarray(c->wwids, c->n_wwids + 1, sizeof(*more));
        if (!more)
                return -ENOMEM;
        c->wwids = more;
        (void) snprintf(c->wwids[c->n_wwids++], 256, "%s", id);
        (void) snprintf(section, 256, "%s", id);
        return 0;
}

/* Whether a value of `nodes` includes the node. An empty list and a `node` of NULL stand for all nodes. */
static bool lists_node(const char *list, const char *node)
{
        static const char separators[] = ",; \t";

        list += strspn(list, separators);
        if (!node || !*list)
                return true;
        while (*list) {
                size_t n = strcspn(list, separators);

                if (n == strlen(node) && memcmp(list, node, n) == 0)
                        return true;
                list += n + strspn(list + n, separators);
        }
        return false;
}

static int add_pair(Cfg *c, const char *section, const char *key, const char *value, unsigned line,
                    struct storaged_error *err)
{
        const CfgKey *k = key_find(key, section[0] ? IN_WWID : IN_DEFAULTS);

        if (!k)
                return error_set(err, -EINVAL, "line %u: " MSG(CANNOT_SET, "'%.40s' can't be set %s"), line, key,
                                 section[0] ? MSG(ONE_LUN, "for one LUN") : MSG(IN_THE_DEFAULTS, "in the defaults"));
        if (strcmp(key, "nodes") == 0) {
                if (lists_node(value, c->node))
                        return 0;
                value = ""; /* the pair marks the section for drop_luns_of_other_nodes() */
        } else if (!value_fits(k, value))
                return error_set(
                        err, -EINVAL,
                        "line %u: " MSG(INVALID_VALUE_OF_SETTING, "invalid value '%.60s' of %s: use %s%s"), line, value,
                        key, k->max ? MSG(NUMBER_RANGE, "a number in its range") : "one of: ", k->max ? "" : k->words);
        if (strcmp(key, "paths-expected") == 0) /* only Proxmox VE's health report uses it */
                return 0;
        if (c->n_pairs == c->size) {
                size_t size = c->size ? c->size * 2 : 16;
                CfgPair *more = reallocarray(c->pairs, size, sizeof(*more));

                if (!more)
                        return -ENOMEM;
                c->pairs = more;
                c->size = size;
        }
        (void) snprintf(c->pairs[c->n_pairs].section, sizeof(c->pairs[0].section), "%s", section);
        (void) snprintf(c->pairs[c->n_pairs].key, sizeof(c->pairs[0].key), "%s", key);
        (void) snprintf(c->pairs[c->n_pairs].value, sizeof(c->pairs[0].value), "%s", value);
        c->n_pairs++;
        return 0;
}

/* Parses a line without its newline. `section` is "?" before the first section. */
static int parse_line(Cfg *c, const char *line, unsigned number, char section[static 256], struct storaged_error *err)
{
        char first[40], rest[LINE_SIZE] = "";
        int n = sscanf(line, " %39s %4095[^\n]", first, rest);
        size_t len;

        if (n < 1 || first[0] == '#')
                return 0;
        for (len = strlen(rest); len > 0 && isspace((unsigned char) rest[len - 1]); len--)
                rest[len - 1] = '\0';
        if (!isspace((unsigned char) line[0])) {
                len = strlen(first);
                if (len < 2 || first[len - 1] != ':')
                        return error_set(err, -EINVAL, "line %u: " MSG(EXPECTED_TYPE_ID, "expected 'type: id'"),
                                         number);
                first[len - 1] = '\0';
                return begin_section(c, first, rest, number, section, err);
        }
        if (section[0] == '?')
                return error_set(err, -EINVAL, "line %u: " MSG(OUTSIDE_SECTION, "'%.40s' is outside of a section"),
                                 number, first);
        return add_pair(c, section, first, rest, number, err);
}

static void drop_luns_of_other_nodes(Cfg *c)
{
        size_t n_kept = 0;

        for (size_t i = 0; i < c->n_wwids; i++)
                if (cfg_find(c, c->wwids[i], "nodes"))
                        c->has_luns_of_other_nodes = true;
                else
                        memmove(c->wwids[n_kept++], c->wwids[i], sizeof(*c->wwids));
        c->n_wwids = n_kept;
        n_kept = 0;
        for (size_t i = 0; i < c->n_pairs; i++)
                if (!c->has_luns_of_other_nodes || !c->pairs[i].section[0] || cfg_has_lun(c, c->pairs[i].section))
                        c->pairs[n_kept++] = c->pairs[i];
        c->n_pairs = n_kept;
}

int cfg_parse(const char *text, size_t len, const char *node, Cfg *ret, struct storaged_error *err)
{
        const char *end = text + len;
        char section[256] = "?", line[LINE_SIZE];
        unsigned number = 0;
        Cfg c = { .node = node };

        for (const char *at = text; at < end;) {
                const char *newline = memchr(at, '\n', (size_t) (end - at));
                size_t n = (size_t) ((newline ? newline : end) - at);
                int r;

                number++;
                if (n >= sizeof(line) || memchr(at, '\0', n)) {
                        cfg_deinit(&c);
                        return error_set(err, -EINVAL,
                                         "line %u: " MSG(LINE_TOO_LONG_NOT_TEXT, "the line is too long or not text"),
                                         number);
                }
                memcpy(line, at, n);
                line[n] = '\0';
                r = parse_line(&c, line, number, section, err);
                if (r < 0) {
                        cfg_deinit(&c);
                        return r;
                }
                at = newline ? newline + 1 : end;
        }
        drop_luns_of_other_nodes(&c);
        *ret = c;
        return 0;
}

int cfg_is_empty(const Cfg *c)
{
        return !c->has_defaults && c->n_wwids == 0 && !c->has_luns_of_other_nodes;
}

bool cfg_has_lun(const Cfg *c, const char *wwid)
{
        for (size_t i = 0; i < c->n_wwids; i++)
                if (strcmp(c->wwids[i], wwid) == 0)
                        return true;
        return false;
}

const char *cfg_find(const Cfg *c, const char *section, const char *key)
{
        for (size_t i = 0; i < c->n_pairs; i++)
                if (strcmp(c->pairs[i].section, section) == 0 && strcmp(c->pairs[i].key, key) == 0)
                        return c->pairs[i].value;
        return NULL;
}

bool cfg_has_key(const Cfg *c, const char *key)
{
        for (size_t i = 0; i < c->n_pairs; i++)
                if (strcmp(c->pairs[i].key, key) == 0)
                        return true;
        return false;
}

/* 0 if it is missing, or a word such as `fail`. */
static long to_number(const char *value)
{
        return value ? MAX(strtol(value, NULL, 10), 0) : 0;
}

const char *cfg_pick_retry(const Cfg *c, const char *own, const char *own_interval, char buf[static CFG_NUMBER_SIZE])
{
        const char *wanted = cfg_find(c, "", "no-path-retry");
        long interval = to_number(own_interval ?: cfg_find(c, "", "polling-interval")) ?: POLLING_SECONDS;

        if (own && strcmp(own, "queue") == 0)
                return NULL;
        if (!wanted) {
                (void) snprintf(buf, CFG_NUMBER_SIZE, "%ld", (QUEUE_SECONDS - 1) / MIN(interval, POLLING_SECONDS) + 1);
                wanted = buf;
        }
        return to_number(own) > to_number(wanted) ? own : wanted;
}

static void to_underscores(const char *key, char ret[static 40])
{
        size_t n = 0;

        for (; n < 39 && key[n]; n++)
                ret[n] = key[n] == '-' ? '_' : key[n];
        ret[n] = '\0';
}

/* The kernel's path selectors need an argument. */
static void put_value(const char *key, const char *value, char *ret, size_t size)
{
        (void) snprintf(ret, size, "%s%s", value, strcmp(key, "path-selector") == 0 ? " 0" : "");
}

void cfg_each_setting(const Cfg *c, void (*fn)(void *userdata, const char *wwid, const char *key, const char *value),
                      void *userdata)
{
        char key[40], value[136];

        for (size_t i = 0; i < c->n_pairs; i++) {
                to_underscores(c->pairs[i].key, key);
                put_value(c->pairs[i].key, c->pairs[i].value, value, sizeof(value));
                fn(userdata, c->pairs[i].section, key, value);
        }
        if (c->disables_policy_detection)
                fn(userdata, "", "detect_pgpolicy", "no");
}

void cfg_each_default(const Cfg *c, void (*fn)(void *userdata, const char *key, const char *value), void *userdata)
{
        char key[40], value[136];

        for (size_t i = 0; i < sizeof(baseline) / sizeof(baseline[0]); i++) {
                const char *own = cfg_find(c, "", baseline[i].key);

                to_underscores(baseline[i].key, key);
                fn(userdata, key, own ? own : baseline[i].value);
        }
        for (size_t i = 0; i < c->n_pairs; i++) {
                bool is_base = false;

                for (size_t k = 0; k < sizeof(baseline) / sizeof(baseline[0]); k++)
                        is_base |= strcmp(baseline[k].key, c->pairs[i].key) == 0;
                if (c->pairs[i].section[0] || is_base)
                        continue;
                to_underscores(c->pairs[i].key, key);
                put_value(c->pairs[i].key, c->pairs[i].value, value, sizeof(value));
                fn(userdata, key, value);
        }
        if (c->disables_policy_detection)
                fn(userdata, "detect_pgpolicy", "no");
}

typedef struct Rendering {
        int (*keep)(void *userdata, const char *key);
        void *userdata;
        FILE *f;
} Rendering;

static void render_default(void *userdata, const char *key, const char *value)
{
        Rendering *r = userdata;

        if (!r->keep || !r->keep(r->userdata, key))
                (void) fprintf(r->f, "        %s \"%s\"\n", key, value);
}

void cfg_render(const Cfg *c, int (*keep)(void *userdata, const char *key), void *userdata, const char *retry, FILE *f)
{
        Rendering r = { keep, userdata, f };
        char key[40], value[136];

        (void) fputs("# Made by storaged from multipath.cfg of the cluster; changes will be lost.\ndefaults {\n", f);
        cfg_each_default(c, render_default, &r);
        (void) fputs("}\n", f);
        if (c->n_wwids > 0)
                (void) fputs("multipaths {\n", f);
        for (size_t i = 0; i < c->n_wwids; i++) {
                (void) fprintf(f, "        multipath {\n                wwid \"%s\"\n", c->wwids[i]);
                for (size_t k = 0; k < c->n_pairs; k++)
                        if (strcmp(c->pairs[k].section, c->wwids[i]) == 0) {
                                to_underscores(c->pairs[k].key, key);
                                put_value(c->pairs[k].key, c->pairs[k].value, value, sizeof(value));
                                (void) fprintf(f, "                %s \"%s\"\n", key, value);
                        }
                if (retry && !(c->has_site_retry && c->has_site_retry[i]) && !cfg_find(c, c->wwids[i], "no-path-retry"))
                        (void) fprintf(f, "                no_path_retry \"%s\"\n", retry);
                if (c->maps_partitions && !cfg_find(c, c->wwids[i], "skip-kpartx") && !cfg_find(c, "", "skip-kpartx"))
                        (void) fprintf(f, "                skip_kpartx \"%s\"\n", c->maps_partitions[i] ? "no" : "yes");
                (void) fputs("        }\n", f);
        }
        if (c->n_wwids > 0)
                (void) fputs("}\n", f);
}
