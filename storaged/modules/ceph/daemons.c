/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ceph/daemons.h"

#include <glob.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/storage/action.h"
#include "modules/ceph/ceph.h"
#include "wire/json-rows.h"

static void add_once(StrList *names, const char *name)
{
        if (!strlist_has(names, name))
                strlist_append(names, name);
}

/* Returns whether Ceph's host name refers to the node. Ceph may use the fully qualified name. */
static bool is_node(const char *host, const char *node)
{
        size_t n = strlen(node);

        return strncasecmp(host, node, n) == 0 && (host[n] == '\0' || host[n] == '.');
}

/* Appends the node's daemons of one kind. `hosts` is {HOST: [ID, …]}. */
static void add_of_kind(const char *kind, json_object *hosts, const char *node, StrList *ret)
{
        if (!json_object_is_type(hosts, json_type_object))
                return;
        json_object_object_foreach (hosts, host, ids) {
                if (!is_node(host, node))
                        continue;
                JSON_EACH (id, ids) {
                        char name[256];

                        (void) snprintf(name, sizeof(name), "%s.%s", kind, json_object_get_string(id));
                        add_once(ret, name);
                }
        }
}

int job_ceph_daemons_ask(Job *j, const char *storage, StrList *ret, struct storaged_error *err)
{
        static const char *const kinds[] = { "mon", "mgr", "mds", "osd" };
        const struct storaged_pair view = { "view", "hosts" };
        Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage);
        AUTO(pairs_deinit) Pairs args = { 0 };
        AUTO_JSON *answer = NULL;

        if (!ceph_is_storage(s) || !storage_config_is_usable_on(s, c->node))
                return 0;
        TRY(ceph_get_args(c, &args, &(CephCall) { "ceph-look", storage, &view, .n_pairs = 1 }, err));
        TRY(job_act_here(j, &(ActionCall) { "rbd", "ceph-look", .args = args.items, .n_args = args.n }, &answer, err));
        for (size_t i = 0; i < ELEMENTSOF(kinds); i++)
                add_of_kind(kinds[i], json_get(answer, kinds[i]), c->node, ret);
        return 0;
}

/*
 * Finds the installed daemons by their data directories. Ceph's packages name these KIND/CLUSTER-ID, and cephadm names
 * them FSID/KIND.ID.
 */
int ceph_daemons_find_installed(const char *root, StrList *ret)
{
        AUTO(globfree) glob_t found = { 0 };
        AUTO(freep)
        char *pattern = xasprintf(
                "%s/var/lib/ceph/{{mon,mgr,mds,osd}/*,*-*-*-*-*/{mon,mgr,mds,osd,rgw,nfs,iscsi,nvmeof,*-mirror}.*}",
                root);

        if (glob(pattern, GLOB_BRACE, NULL, &found) == GLOB_NOSPACE)
                return -ENOMEM;
        for (size_t i = 0; i < found.gl_pathc; i++)
                add_once(ret, found.gl_pathv[i]);
        return 0;
}
