/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the actions on the node's multipath configuration share: act-apply.c and act-hand-over.c. */
#include "base/str.h"
#include "multipath/actions.h"
#include "multipath/cfg.h"

#define DROP_IN "storaged.conf"
#define DROP_IN_OVERRIDES "storaged-overrides.conf"
/*
 * The names of our drop-ins where Proxmox VE manages multipath. They sort just before its pve-*.conf, which therefore
 * win.
 */
#define DROP_IN_PREVIOUS "previous-storaged.conf"
#define DROP_IN_PREVIOUS_OVERRIDES "previous-storaged-overrides.conf"

/* Defaults that the node's administrator has set. */
typedef struct Hand {
        char (*keys)[64], (*values)[128];
        size_t n, n_all;      /* the number of defaults, and of keywords in all sections */
        bool has_kpartx_else; /* skip_kpartx is set for arrays or LUNs */
        bool has_own_wwids;   /* the configuration changes how WWIDs are determined, so recheck_wwid would drop paths */
        StrList texts;        /* the contents of the node's configuration files */
        /* how many defaults are from the node's own files; the later ones are from the cluster's overrides */
        size_t n_of_node;
} Hand;

typedef struct Apply {
        Act *act;
        const char *config_name; /* the file that the argument `config` is from; NULL means multipath.cfg */
        Cfg cfg;
        Hand hand;
        char *conf, *overrides;              /* the new drop-ins; NULL: no file */
        char *previous, *previous_overrides; /* the new previous-*.conf drop-ins; NULL: no file */
        char *old_conf;                      /* the present drop-in, or NULL */
        char *dump;        /* The output of `multipath -t`, which has the built-in table of arrays; or NULL. */
        StrBuf notes;      /* comments to write at the end of our multipath drop-in file */
        const char *retry; /* no_path_retry of the listed LUNs, or NULL */
        char retry_buf[CFG_NUMBER_SIZE];
        json_object *differences;
        bool is_real; /* false with --root, where multipath isn't run */
} Apply;

void apply_deinit(Apply *p);
/* Parses the argument `config`, and reads the node's present configuration. */
int apply_read(Apply *p);
/* Reads a file of /etc/multipath/conf.d. The caller frees *ret, which is NULL if there is no such file. */
int apply_read_drop_in(const Apply *p, const char *name, char **ret);
/* Whether the node's administrator or the cluster's overrides have set that default. */
bool apply_has_site_default(const Apply *p, const char *key);
/*
 * Returns whether the administrator has set no_path_retry for a LUN. `lun` is NULL if the LUN is absent. Its array is
 * then unknown, so a setting for any array counts.
 */
bool apply_has_site_retry(const Apply *p, const char *wwid, json_object *lun);
/* Whether the node's administrator or the cluster's overrides have set skip_kpartx anywhere. */
bool apply_has_site_kpartx(const Apply *p);
/* Replaces the four drop-ins. If multipath rejects the result, the old ones are restored. */
int apply_replace_files(Apply *p, bool *ret_changed);
/*
 * Makes multipathd reread the drop-ins if they have changed. The reply gets the flag "changed", and a "warning" if
 * multipathd could not be reconfigured.
 */
void apply_reconfigure(Apply *p, bool is_changed);
