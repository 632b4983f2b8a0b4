/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * multipath.cfg of the cluster: a `defaults` section, and a `wwid` section for each LUN that may get a map. It is
 * parsed, checked, and rendered as a drop-in for multipathd.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include <storaged/error.h>

#define CFG_LUNS_MAX 4096u
#define CFG_NUMBER_SIZE 24

typedef struct CfgPair {
        char section[256]; /* WWID, or "" for the defaults */
        char key[40], value[128];
} CfgPair;

typedef struct Cfg {
        const char *node; /* borrowed; see cfg_parse() */
        CfgPair *pairs;
        size_t n_pairs, size;
        char (*wwids)[256];
        size_t n_wwids;
        int has_defaults;
        bool has_luns_of_other_nodes;
        bool disables_policy_detection; /* set by the caller: adds the default `detect_pgpolicy no` */
        bool *maps_partitions;          /* set by the caller, for each WWID; NULL: the defaults decide */
        bool *has_site_retry; /* likewise: it gets no no_path_retry unless its section has one; NULL: all do */
} Cfg;

void cfg_deinit(Cfg *c);
/*
 * Parses the file for one node: LUNs whose `nodes` do not include it are left out. `node` NULL: all LUNs are kept.
 * -EINVAL: an unknown section or key, or an invalid value; `err` contains the line number.
 */
int cfg_parse(const char *text, size_t len, const char *node, Cfg *ret, struct storaged_error *err);
/* True if there are no settings, so no drop-in is needed. */
int cfg_is_empty(const Cfg *c);
bool cfg_has_lun(const Cfg *c, const char *wwid);
/* The value in the section of that WWID, or with "" in the defaults; or NULL. */
const char *cfg_find(const Cfg *c, const char *section, const char *key);
/* True if any section sets this key. */
bool cfg_has_key(const Cfg *c, const char *key);
/*
 * no_path_retry for LUNs without their own, borrowed or in `buf`; NULL: set none. `own`, `own_interval`: the node's
 * defaults for it and for polling_interval, or NULL. `own` counts only if it waits longer: multipathd's table of arrays
 * may have overruled it so far.
 */
const char *cfg_pick_retry(const Cfg *c, const char *own, const char *own_interval, char buf[static CFG_NUMBER_SIZE]);
/*
 * Renders the drop-in. `keep(userdata, key)`: that default stays as the node has it, and is omitted. `retry`:
 * no_path_retry for LUNs without their own; NULL: omit it. It must be set for each LUN, because multipathd's built-in
 * table of arrays has `queue` for many, and takes precedence over the defaults.
 */
void cfg_render(const Cfg *c, int (*keep)(void *userdata, const char *key), void *userdata, const char *retry, FILE *f);
/* Calls fn for each setting that the file asks for, in multipathd's words. `wwid` is "" for a default. */
void cfg_each_setting(const Cfg *c, void (*fn)(void *userdata, const char *wwid, const char *key, const char *value),
                      void *userdata);
/* Calls fn for each default in the drop-in, with multipathd's name for it. */
void cfg_each_default(const Cfg *c, void (*fn)(void *userdata, const char *key, const char *value), void *userdata);
