/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sets up and checks the directories and certificates that a cluster member needs, and implements `pvecm updatecerts`.
 */
#include "modules/members/ready.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/links.h"
#include "modules/members/command.h"
#include "modules/members/files.h"
#include "modules/members/node-key.h"
#include "modules/members/runtime.h"

#define UPDATE_TIMEOUT_S 80

static int make_directories(Core *c, void *node, struct storaged_error *err)
{
        static const char *const names[] = { "qemu-server", "lxc", "priv" };

        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
                AUTO(freep) char *path = NULL;
                int r;

                path = xasprintf("%s/nodes/%s/%s", c->paths.cluster, (const char *) node, names[i]);
                r = fs_mkdir_p(path, 0755);
                if (r < 0)
                        return error_set(err, r, MSG(CANNOT_CREATE, "can't create %s: %s"), path, fs_strerror(r));
        }
        return 0;
}

/*
 * Creates this node's directories in /etc/pve. Success shows that clusterfs has received the cluster's files, because
 * it accepts no change before then.
 */
int ready_check_tree(Job *j, void *unused, struct storaged_error *err)
{
        TRY(runtime_check_writable(j, unused, err));
        return job_in_io_thread(j, make_directories, job_get_core(j)->node, err);
}

/*
 * Checks that the cluster has signed the HTTPS certificate. Until then the fingerprint is about to change, which would
 * invalidate a join token.
 */
static int check_https(Job *j, struct storaged_error *err)
{
        AUTO(freep) char *shared = NULL, *own = NULL;

        TRY(job_member_read(j, "/etc/pve/priv/storaged/ca.crt", &shared, NULL, err));
        TRY(job_member_read(j, "/var/lib/storaged/https/ca.crt", &own, NULL, err));
        if (!strstr(shared, own))
                return error_set(err, -EAGAIN,
                                 MSG(CLUSTER_NOT_SIGNED_NODE_HTTPS,
                                     "the cluster has not signed this node's HTTPS certificate: see storaged's log"));
        return 0;
}

int ready_check_certificates(Job *j, void *unused, struct storaged_error *err)
{
        const EverywhereCall ask = { .method = "GET", .path = "/clock" };
        AUTO(answers_deinit) Answers answers = { 0 };
        Core *c = job_get_core(j);
        int64_t end;
        int r;

        TRY(runtime_check_writable(j, unused, err));
        links_look(c->links);
        if (links_get_certificate_end(c->links, &end) < 0)
                return error_set(err, -EAGAIN,
                                 MSG(NODE_NO_CERTIFICATE_CLUSTER,
                                     "node '%s' has no certificate of the cluster: see storaged's log"),
                                 c->node);
        r = job_ask(j, &ask, &answers, err);
        if (answers.n == 0)
                return r;
        for (size_t i = 0; i < answers.n; i++) {
                const Member *m = membership_find(c->members, answers.items[i].node);

                if (m && m->is_online && answers.items[i].err.code < 0)
                        return error_set(err, -EHOSTDOWN, "%s", answers.items[i].err.text);
        }
        return c->https_cert ? check_https(j, err) : 0;
}

static int update(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{

        (void) ret;
        if (!membership_is_cluster(job_get_core(j)->members)) {
                job_log(j, "this node is not in a cluster, so it needs no certificate of one");
                return 0;
        }
        TRY(job_retry(j, UPDATE_TIMEOUT_S, ready_check_tree, NULL, err));
        if (member_get_flag(args, "force"))
                TRY(job_node_key_renew(j, err));
        return job_retry(j, UPDATE_TIMEOUT_S, ready_check_certificates, NULL, err);
}

const MemberCommand command_update_certificates = { .has_task = true, .is_exclusive = true, .run = update };
