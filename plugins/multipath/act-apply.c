/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The action `config-apply` applies the cluster's multipath configuration to this node: two drop-ins, which are only
 * written if their text changes, followed by one `reconfigure` (which reloads only the affected maps), and the list of
 * WWIDs for which multipath may create maps. Everything is checked before anything is written. Then multipath checks
 * the result; if it reports errors in our files, we restore the old ones. The node's own configuration has priority: a
 * default that its administrator has set is omitted from ours and reported, and we only remove WWIDs from the list that
 * we have added (never that of a LUN from which the node boots).
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common/text.h"
#include "multipath/apply.h"
#include "multipath/conf.h"
#include "multipath/daemon.h"
#include "multipath/partitions.h"
#include "multipath/queueing.h"
#include "multipath/recheck.h"
#include "wire/json-rows.h"

#define DROP_IN_RECHECK "storaged-recheck.conf"
#define DROP_IN_KEYS "storaged-keys.conf"
#define ONE_DEFAULT(key, value) \
        "# Made by storaged for the LUNs of its storages.\ndefaults {\n        " key " \"" value "\"\n}\n"
#define RECONFIGURE_MS 30000
#define FILE_MAX (1u << 20)
#define TOOL_DEADLINE_MS 15000

static void file_path(const Act *a, const char *name, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX, "%s%s", a->host->root, name);
}

int apply_read_drop_in(const Apply *p, const char *name, char **ret)
{
        AUTO(freep) char *path = NULL;
        const char *root = p->act->host->root;
        int r = str_printf(&path, "%s/etc/multipath/conf.d/%s", root, name);

        if (r >= 0)
                r = text_read(path, FILE_MAX, ret);
        if (r < 0)
                return error_set(p->act->err, r, "can't read the drop-ins in %s/etc/multipath/conf.d: %s", root,
                                 strerror(-r));
        return 0;
}

static int run_multipath(Apply *p, const char *option, const char *name, struct storaged_proc_result *ret)
{
        const char *argv[] = { "multipath", option, name, NULL };
        struct storaged_proc proc = {
                .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = TOOL_DEADLINE_MS
        };

        return p->act->host->proc_run(p->act->host->handle, &proc, ret, p->act->err);
}

/* --- the node's own configuration */

/* recheck_wwid compares a path's WWID with the usual one of its LUN, and would drop each path that has another. */
static bool names_own_wwids(const char *key, const char *value)
{
        const char *attribute = str_eq(key, "uid_attribute") ? value : NULL;

        if (str_eq(key, "uid_attrs"))
                attribute = str_skip(value, "sd:") ?: str_skip(strstr(value, " sd:") ?: "", " sd:");
        return attribute && *attribute && !str_eq(attribute, "ID_SERIAL") && !str_skip(attribute, "ID_SERIAL ");
}

static int take_hand(void *userdata, const char *section, const char *key, const char *value)
{
        Hand *h = userdata;
        char(*keys)[64], (*values)[128];

        h->n_all++;
        h->has_own_wwids |= names_own_wwids(key, value);
        if (strcmp(section, "defaults") != 0) {
                h->has_kpartx_else |= strcmp(key, "skip_kpartx") == 0;
                return 0;
        }
        keys = reallocarray(h->keys, h->n + 1, sizeof(*keys));
        if (keys)
                h->keys = keys;
        values = reallocarray(h->values, h->n + 1, sizeof(*values));
        if (values)
                h->values = values;
        if (!keys || !values)
                return -ENOMEM;
        (void) snprintf(h->keys[h->n], sizeof(*keys), "%.63s", key);
        (void) snprintf(h->values[h->n], sizeof(*values), "%.127s", value);
        h->n++;
        return 0;
}

static void read_hand_file(Apply *p, const char *path)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *conf = NULL;
        char text[512];
        int r = text_read(path, FILE_MAX, &conf);

        if (r < 0)
                (void) error_set(&why, r, "%s", strerror(-r));
        else if (conf)
                r = strlist_adds(&p->hand.texts, conf) ?: conf_read(conf, strlen(conf), take_hand, &p->hand, &why);
        if (r < 0) {
                (void) snprintf(text, sizeof(text),
                                MSG(CANNOT_READ_COMPLETELY, "%.200s can't be read completely: %.250s"),
                                path + strlen(p->act->host->root), why.text);
                json_push(p->differences, json_object_new_string(text));
        }
}

/* True if multipathd has assigned a friendly name, which may be in use. */
static bool has_bindings(const Apply *p)
{
        AUTO(freep) char *text = NULL;
        char path[PATH_MAX];

        file_path(p->act, "/etc/multipath/bindings", path);
        if (text_read(path, FILE_MAX, &text) < 0)
                return true;
        for (const char *at = text; at && *at; at = strchr(at, '\n') ? strchr(at, '\n') + 1 : NULL)
                if (!strchr("#\r\n", *at))
                        return true;
        return false;
}

/*
 * The packages of some distributions contain a file with only `user_friendly_names yes`. That doesn't count as a
 * setting of the node's administrator.
 */
static bool is_of_the_package(const Apply *p)
{
        return p->hand.n_all == 1 && p->hand.n == 1 && strcmp(p->hand.keys[0], "user_friendly_names") == 0 &&
               strcmp(p->hand.values[0], "yes") == 0 && !has_bindings(p);
}

static int is_hand_file(const struct dirent *e)
{
        size_t n = strlen(e->d_name);

        return n > 5 && strcmp(e->d_name + n - 5, ".conf") == 0 && strcmp(e->d_name, DROP_IN) != 0 &&
               strcmp(e->d_name, DROP_IN_OVERRIDES) != 0 && strcmp(e->d_name, DROP_IN_RECHECK) != 0 &&
               strcmp(e->d_name, DROP_IN_KEYS) != 0 && !str_eq(e->d_name, DROP_IN_PREVIOUS) &&
               !str_eq(e->d_name, DROP_IN_PREVIOUS_OVERRIDES);
}

/* Reads the files in multipathd's order; later settings win. */
static void read_hand(Apply *p)
{
        const char *overrides = storaged_config_get(p->act->args, "overrides");
        char dir[PATH_MAX], path[PATH_MAX];
        struct dirent **list = NULL;
        int n;

        file_path(p->act, "/etc/multipath.conf", path);
        read_hand_file(p, path);
        if (is_of_the_package(p))
                p->hand.n = p->hand.n_all = 0;
        file_path(p->act, "/etc/multipath/conf.d", dir);
        n = scandir(dir, &list, is_hand_file, alphasort);
        for (int i = 0; i < n; i++) {
                (void) snprintf(path, sizeof(path), "%.3800s/%.255s", dir, list[i]->d_name);
                read_hand_file(p, path);
                free(list[i]);
        }
        free(list);
        p->hand.n_of_node = p->hand.n;
        /* Our drop-in is read after the overrides, so it must leave out their defaults as well. */
        if (overrides)
                (void) conf_read(overrides, strlen(overrides), take_hand, &p->hand, NULL);
}

static const char *hand_find(const Hand *h, const char *key)
{
        for (size_t i = h->n; i > 0; i--) /* the last one wins */
                if (strcmp(h->keys[i - 1], key) == 0)
                        return h->values[i - 1];
        return NULL;
}

bool apply_has_site_default(const Apply *p, const char *key)
{
        return hand_find(&p->hand, key) != NULL;
}

static bool is_default_of_overrides(const Hand *h, const char *key)
{
        for (size_t i = h->n_of_node; i < h->n; i++)
                if (str_eq(h->keys[i], key))
                        return true;
        return false;
}

static void compare_default(void *userdata, const char *key, const char *value)
{
        Apply *p = userdata;
        const char *own = hand_find(&p->hand, key);
        char text[512];

        if (is_default_of_overrides(&p->hand, key))
                return;
        if (own && p->retry && strcmp(key, "no_path_retry") == 0 && strcmp(own, p->retry) != 0)
                (void) snprintf(
                        text, sizeof(text),
                        MSG(ETC_MULTIPATH_CONF_SETS, "/etc/multipath.conf sets %s %s: allowed LUNs get %s instead"),
                        key, own, p->retry);
        else if (own && strcmp(own, value) != 0)
                (void) snprintf(
                        text, sizeof(text),
                        MSG(ETC_MULTIPATH_CONF_SETS_CLUSTER,
                            "/etc/multipath.conf sets %s %s, the cluster sets %s: the node's own setting is used"),
                        key, own, value);
        else if (!own && p->hand.has_own_wwids && str_eq(key, "recheck_wwid"))
                (void) snprintf(text, sizeof(text), "/etc/multipath.conf sets its own uid_attribute: %s stays off",
                                key);
        else
                return;
        json_push(p->differences, json_object_new_string(text));
}

/* --- the new configuration */

static int check_override(void *userdata, const char *section, const char *key, const char *value)
{
        static const char *const allowed[] = {
                "overrides", "overrides/protocol", "devices/device",       "defaults",
                "blacklist", "blacklist/device",   "blacklist_exceptions", "blacklist_exceptions/device"
        };

        (void) key;
        (void) value;
        for (size_t i = 0; i < sizeof(allowed) / sizeof(allowed[0]); i++)
                if (strcmp(allowed[i], section) == 0)
                        return 0;
        return error_set(userdata, -EINVAL,
                         MSG(SECTION_NOT_ALLOWED, "section '%.60s' is not allowed here; use 'defaults', 'devices', "
                                                  "'overrides', 'blacklist' or 'blacklist_exceptions'"),
                         section);
}

static int prepare_overrides(Apply *p)
{
        const char *text = storaged_config_get(p->act->args, "overrides");
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (!text || !text[strspn(text, " \t\r\n")])
                return 0;
        if (conf_read(text, strlen(text), check_override, &why, &why) < 0)
                return error_set(p->act->err, -EINVAL, "multipath-overrides.conf: %s", why.text);
        return str_printf(&p->overrides, "# Made by storaged from multipath-overrides.conf of the cluster.\n%s%s", text,
                          text[strlen(text) - 1] == '\n' ? "" : "\n");
}

bool apply_has_site_retry(const Apply *p, const char *wwid, json_object *lun)
{
        const char *vendor = act_text(lun, "vendor"), *product = act_text(lun, "product");
        bool is_set = queueing_is_set(storaged_config_get(p->act->args, "overrides"), wwid, vendor, product);

        for (size_t i = 0; i < p->hand.texts.n; i++)
                is_set |= queueing_is_set(p->hand.texts.items[i], wwid, vendor, product);
        return is_set;
}

/* After a boot we may run before the LUN is there, so the drop-in remembers the answer. */
static bool note_patient_array(Apply *p, const char *wwid, json_object *lun)
{
        const char *vendor = act_text(lun, "vendor");
        char note[320];
        bool is_patient;

        if (!p->retry || cfg_find(&p->cfg, "", "no-path-retry"))
                return false;
        (void) snprintf(note, sizeof(note), "# %s keeps the no_path_retry of its array\n", wwid);
        is_patient =
                *vendor ? queueing_get_of_array(p->dump, vendor, act_text(lun, "product")) > strtol(p->retry, NULL, 10)
                        : strstr(p->old_conf ?: "", note) != NULL;
        if (is_patient)
                strbuf_adds(&p->notes, note);
        return is_patient;
}

static int decide_retry(Apply *p)
{
        const char *own = hand_find(&p->hand, "no_path_retry");
        AUTO_JSON *all = NULL;
        Cfg *c = &p->cfg;
        int r;

        if (!own && strstr(hand_find(&p->hand, "features") ?: "", "queue_if_no_path"))
                own = "queue";
        p->retry = cfg_pick_retry(c, own, hand_find(&p->hand, "polling_interval"), p->retry_buf);
        if (c->n_wwids == 0)
                return 0;
        c->has_site_retry = calloc(c->n_wwids, sizeof(*c->has_site_retry));
        if (!c->has_site_retry)
                return -ENOMEM;
        r = act_collect(p->act, NULL, false, &all);
        for (size_t i = 0; r >= 0 && i < c->n_wwids; i++) {
                json_object *lun = json_find_row(json_get(all, "luns"), "wwid", c->wwids[i]);

                c->has_site_retry[i] =
                        apply_has_site_retry(p, c->wwids[i], lun) || note_patient_array(p, c->wwids[i], lun);
        }
        return r < 0 ? r : strbuf_error(&p->notes);
}

/* LUNs that are not ours get no no_path_retry unasked. Up to 0.3.0 they did, and they may rely on it by now. */
static int keeps_default(void *userdata, const char *key)
{
        Apply *p = userdata;

        if (str_eq(key, "recheck_wwid") && p->hand.has_own_wwids)
                return true;
        return apply_has_site_default(p, key) ||
               (str_eq(key, "no_path_retry") && !cfg_find(&p->cfg, "", "no-path-retry") &&
                !strstr(p->old_conf ?: "", "\n        no_path_retry "));
}

static int parse_config(Apply *p)
{
        const char *text = storaged_config_get(p->act->args, "config");
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (text && cfg_parse(text, strlen(text), p->act->host->node, &p->cfg, &why) < 0)
                return error_set(p->act->err, why.code ? why.code : -ENOMEM, "%s: %s",
                                 p->config_name ? p->config_name : "multipath.cfg", why.text);
        return 0;
}

static int read_present(Apply *p)
{
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = p->is_real && !cfg_is_empty(&p->cfg) ? run_multipath(p, "-t", NULL, &result) : 0;
        char path[PATH_MAX];

        p->dump = result.out;
        file_path(p->act, "/etc/multipath/conf.d/" DROP_IN, path);
        (void) text_read(path, FILE_MAX, &p->old_conf); /* apply_replace_files() reports it */
        read_hand(p);
        return r;
}

/*
 * Since 0.9.6, multipath ignores path_grouping_policy for arrays with ALUA unless detect_pgpolicy is off. That keyword
 * can't be set for one LUN, and older versions reject it, so we look for it in multipath's own configuration dump.
 */
static void enforce_grouping_policy(Apply *p)
{
        p->cfg.disables_policy_detection =
                cfg_has_key(&p->cfg, "path-grouping-policy") && strstr(p->dump ?: "", "\tdetect_pgpolicy ");
}

bool apply_has_site_kpartx(const Apply *p)
{
        return apply_has_site_default(p, "skip_kpartx") || p->hand.has_kpartx_else;
}

static int decide_partitions(Apply *p)
{
        if (p->cfg.n_wwids == 0 || apply_has_site_kpartx(p))
                return 0;
        return partitions_decide(p->act, p->old_conf, &p->cfg);
}

int apply_read(Apply *p)
{
        int r = parse_config(p);

        if (r >= 0)
                r = read_present(p);
        if (r >= 0)
                enforce_grouping_policy(p);
        return r;
}

static int prepare(Apply *p)
{
        size_t len = 0;
        FILE *f;
        int r = apply_read(p);

        if (r < 0)
                return r;
        r = decide_partitions(p) ?: decide_retry(p);
        if (r < 0)
                return r;
        if (!cfg_is_empty(&p->cfg)) {
                cfg_each_default(&p->cfg, compare_default, p);
                f = open_memstream(&p->conf, &len);
                if (!f)
                        return -ENOMEM;
                cfg_render(&p->cfg, keeps_default, p, p->retry, f);
                (void) fputs(p->notes.data ?: "", f);
                if (fclose(f) != 0)
                        return -ENOMEM;
        }
        return prepare_overrides(p);
}

/* --- the drop-ins */

/* Has multipath check the whole configuration. Fails if it reports a problem in our files. */
static int ask_verdict(Apply *p)
{
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = run_multipath(p, "-t", NULL, &result);

        if (r >= 0 && (result.status != 0 || strstr(result.last_error, "storaged")))
                r = error_set(p->act->err, -EINVAL,
                              MSG(MULTIPATH_REJECTS_NEW_CONFIG, "multipath rejects the new configuration: %.300s"),
                              result.last_error);
        free(result.out);
        return r;
}

static void make_directory(const Act *a, char ret[static PATH_MAX])
{
        file_path(a, "/etc/multipath", ret);
        (void) mkdir(ret, 0755);
        file_path(a, "/etc/multipath/conf.d", ret);
        (void) mkdir(ret, 0755);
}

typedef struct DropIn {
        const char *name, *text; /* text NULL: no file */
        char *path, *old;
} DropIn;

/* In the order of writing: a setting is in its new file before it leaves the old one. */
typedef struct DropIns {
        DropIn items[4];
} DropIns;

#define EACH_DROP_IN(d, all) \
        for (DropIn *d = (all)->items; d < (all)->items + sizeof((all)->items) / sizeof(DropIn); d++)

static void drop_ins_deinit(DropIns *all)
{
        EACH_DROP_IN(d, all)
        {
                free(d->path);
                free(d->old);
        }
}

int apply_replace_files(Apply *p, bool *ret_changed)
{
        AUTO(drop_ins_deinit)
        DropIns all = { { { DROP_IN_PREVIOUS, p->previous },
                          { DROP_IN_PREVIOUS_OVERRIDES, p->previous_overrides },
                          { DROP_IN, p->conf },
                          { DROP_IN_OVERRIDES, p->overrides } } };
        char dir[PATH_MAX];
        int r = 0;

        make_directory(p->act, dir);
        *ret_changed = false;
        EACH_DROP_IN(d, &all)
        {
                r = str_printf(&d->path, "%s/%s", dir, d->name);
                if (r >= 0)
                        r = apply_read_drop_in(p, d->name, &d->old);
                if (r < 0) /* the old ones could not be restored */
                        return r;
                *ret_changed |= !str_eq(d->old, d->text);
        }
        if (!*ret_changed)
                return 0;
        EACH_DROP_IN(d, &all)
        if (r >= 0)
                r = text_write(d->path, d->text);
        if (r < 0)
                (void) error_set(p->act->err, r, MSG(CANNOT_WRITE_DROP_INS, "can't write the drop-ins in %s: %s"), dir,
                                 strerror(-r));
        else if (p->is_real)
                r = ask_verdict(p);
        if (r >= 0)
                return 0;
        EACH_DROP_IN(d, &all)
        (void) text_write(d->path, d->old);
        return r;
}

void apply_reconfigure(Apply *p, bool is_changed)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        json_add_int(p->act->reply, "changed", is_changed);
        if (is_changed && p->is_real && daemon_tell("reconfigure", RECONFIGURE_MS, &why) < 0)
                json_add_text(p->act->reply, "warning", why.text);
}

/* --- the list of WWIDs */

static bool has_line(const char *text, const char *wwid, bool in_slashes)
{
        char line[300];

        (void) snprintf(line, sizeof(line), in_slashes ? "\n/%s/\n" : "\n%s\n", wwid);
        return text && strstr(text, line);
}

/* The file with a newline in front, so that each line is between two newlines. */
static int read_lines(const char *path, char **ret)
{
        AUTO(freep) char *text = NULL;
        int r = text_read(path, FILE_MAX, &text);

        return r < 0 ? r : str_printf(ret, "\n%s\n", text ? text : "");
}

static int set_listed(Apply *p, const char *option, const char *wwid, const char *what)
{
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = p->is_real ? run_multipath(p, option, wwid, &result) : 0;

        free(result.out);
        if (r < 0)
                return r;
        json_push(json_get(p->act->reply, what), json_object_new_string(wwid));
        return 0;
}

/* Updates the list of WWIDs. Ours are those that we have added; if a WWID was already there, it doesn't become ours. */
static int apply_wwids(Apply *p)
{
        char list_path[PATH_MAX], own_path[PATH_MAX];
        AUTO(freep) char *listed = NULL, *own = NULL, *next = NULL;
        size_t len = 0;
        FILE *f;
        int r;

        file_path(p->act, "/etc/multipath/wwids", list_path);
        file_path(p->act, "/var/lib/storaged/multipath-wwids", own_path);
        r = read_lines(list_path, &listed);
        if (r < 0)
                return error_set(p->act->err, r, MSG(CANNOT_READ, "can't read %s: %s"), list_path, strerror(-r));
        r = read_lines(own_path, &own);
        if (r < 0)
                return error_set(p->act->err, r, MSG(CANNOT_READ, "can't read %s: %s"), own_path, strerror(-r));
        f = open_memstream(&next, &len);
        if (!f)
                return -ENOMEM;
        for (size_t i = 0; r >= 0 && i < p->cfg.n_wwids; i++) {
                const char *wwid = p->cfg.wwids[i];
                bool is_ours = has_line(own, wwid, false), is_listed = has_line(listed, wwid, true);
                /* a LUN that is being removed must stay off the list, or it would get its map back */
                bool is_held = act_is_held(p->act, wwid);

                if (is_ours || (!is_listed && !is_held))
                        (void) fprintf(f, "%s\n", wwid);
                if (!is_listed && !is_held)
                        r = set_listed(p, "-a", wwid, "added");
        }
        for (char *at = strtok(own, "\n"); r >= 0 && at; at = strtok(NULL, "\n"))
                if (!cfg_has_lun(&p->cfg, at) && vpd_wwid_is_valid(at))
                        r = set_listed(p, "-w", at, "pruned");
        (void) fclose(f);
        return r < 0 ? r : text_write(own_path, next && *next ? next : NULL);
}

/* Tells multipathd again about the paths of LUNs that are now allowed but have no map. */
static void take_up(Apply *p)
{
        AUTO_JSON *all = NULL;
        json_object *luns = NULL, *paths = NULL;
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (act_collect(&(Act) { p->act->host, p->act->args, NULL, &why }, NULL, false, &all) < 0)
                return;
        luns = json_get(all, "luns");
        for (size_t i = 0; i < json_object_array_length(luns); i++) {
                json_object *lun = json_object_array_get_idx(luns, i);

                if (!cfg_has_lun(&p->cfg, act_text(lun, "wwid")) || *act_text(lun, "dm") ||
                    act_is_held(p->act, act_text(lun, "wwid")))
                        continue;
                for (size_t k = 0; k < act_paths(lun, &paths); k++) {
                        char command[64];

                        (void) snprintf(command, sizeof(command), "add path %.31s",
                                        act_text(json_object_array_get_idx(paths, k), "dev"));
                        (void) daemon_tell(command, RECONFIGURE_MS, &why);
                }
        }
}

static int apply(Apply *p)
{
        bool is_changed = false;
        int r = prepare(p);

        if (r >= 0)
                r = apply_replace_files(p, &is_changed);
        if (r >= 0)
                r = apply_wwids(p);
        if (r < 0)
                return r;
        apply_reconfigure(p, is_changed);
        if (p->is_real)
                take_up(p);
        return 0;
}

void apply_deinit(Apply *p)
{
        cfg_deinit(&p->cfg);
        free(p->hand.keys);
        strlist_deinit(&p->hand.texts);
        free(p->hand.values);
        free(p->conf);
        free(p->old_conf);
        free(p->dump);
        strbuf_deinit(&p->notes);
        free(p->overrides);
        free(p->previous);
        free(p->previous_overrides);
}

/* Whether the node's administrator, or the settings that were kept for Proxmox VE, decide that default. */
static bool is_default_decided(Act *a, const char *key)
{
        AUTO_JSON *ignored = json_object_new_array();
        AUTO(apply_deinit) Apply p = { .act = a, .differences = ignored };
        char path[PATH_MAX];

        read_hand(&p);
        file_path(a, "/etc/multipath/conf.d/" DROP_IN_PREVIOUS, path);
        read_hand_file(&p, path);
        return keeps_default(&p, key);
}

static bool has_file(const Act *a, const char *name)
{
        char path[PATH_MAX];

        file_path(a, name, path);
        return access(path, F_OK) == 0;
}

/* Writes a drop-in, or removes it if `text` is NULL, and waits until multipathd has applied that. */
static int replace_drop_in(Act *a, const char *drop_in, const char *text)
{
        char dir[PATH_MAX], path[PATH_MAX];
        int r;

        make_directory(a, dir);
        file_path(a, drop_in, path);
        r = text_write(path, text);
        if (r < 0)
                return error_set(a->err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), path, strerror(-r));
        if (a->host->root[0])
                return 0;
        r = daemon_tell("reconfigure", RECONFIGURE_MS, a->err);
        return r != 0 ? r : daemon_settle(RECONFIGURE_MS, a->err);
}

static int write_drop_in(Act *a, const char *drop_in, const char *text)
{
        json_add_int(a->reply, "changed", 1);
        return replace_drop_in(a, drop_in, text);
}

/*
 * Without recheck_wwid, a path that comes back gets the writes although its LUN number now belongs to another LUN. It
 * can't be set for one LUN. The drop-in of multipath.cfg has it, too. Our drop-in is read late, so it has to go when
 * the administrator makes a setting. An exempt array stays in it, because its LUNs may appear late after a boot.
 */
int act_enable_recheck(Act *a)
{
        static const char drop_in[] = "/etc/multipath/conf.d/" DROP_IN_RECHECK;
        AUTO(strbuf_deinit) StrBuf conf = { 0 };
        AUTO_JSON *inventory = NULL;
        AUTO(freep) char *old = NULL;

        if (is_default_decided(a, "recheck_wwid"))
                return has_file(a, drop_in) ? replace_drop_in(a, drop_in, NULL) : 0;
        TRY(apply_read_drop_in(&(Apply) { .act = a }, DROP_IN_RECHECK, &old));
        TRY(act_collect(a, NULL, false, &inventory));
        strbuf_adds(&conf, old ?: ONE_DEFAULT("recheck_wwid", "yes"));
        const bool is_on = old || has_file(a, "/etc/multipath/conf.d/" DROP_IN); /* that one is read after ours */
        if (!recheck_add_exemptions(&conf, json_get(inventory, "luns")) && is_on)
                return 0;
        return strbuf_error(&conf) ?: write_drop_in(a, drop_in, conf.data);
}

/* It affects only the LUNs whose keys multipathd is told. */
int act_enable_keys(Act *a)
{
        static const char drop_in[] = "/etc/multipath/conf.d/" DROP_IN_KEYS;

        if (!has_file(a, "/run/multipathd.pid") || has_file(a, drop_in) || is_default_decided(a, "reservation_key"))
                return 0;
        return write_drop_in(a, drop_in, ONE_DEFAULT("reservation_key", "file"));
}

/* Checks only the syntax of both files, not the node. */
int act_check_config(Act *a)
{
        AUTO(apply_deinit) Apply p = { .act = a };

        return parse_config(&p) ?: prepare_overrides(&p);
}

/* Replies with the no_path_retry that `config-apply` would give the last LUN of `config`, if any. */
int act_choose_retry(Act *a)
{
        AUTO_JSON *ignored = json_object_new_array();
        AUTO(apply_deinit) Apply p = { .act = a, .differences = ignored, .is_real = !a->host->root[0] };
        int r = apply_read(&p);

        if (r >= 0)
                r = decide_retry(&p);
        if (r >= 0 && p.cfg.n_wwids > 0 && !p.cfg.has_site_retry[p.cfg.n_wwids - 1])
                json_add_text(a->reply, "retry", p.retry);
        return r;
}

int act_apply(Act *a)
{
        AUTO(apply_deinit) Apply p = { .act = a, .differences = json_object_new_array(), .is_real = !a->host->root[0] };

        json_add_new(a->reply, "added", json_object_new_array());
        json_add_new(a->reply, "pruned", json_object_new_array());
        json_add_new(a->reply, "differences", p.differences);
        return apply(&p);
}
