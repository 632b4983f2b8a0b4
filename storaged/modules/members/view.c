/* SPDX-License-Identifier: GPL-2.0-or-later */
/* corosync.conf and the quorum, as Proxmox VE's API and pvecm show them. */
#include <errno.h>

#include "base/digest.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/thread.h"
#include "core/nodes/https-cert.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/runtime.h"
#include "wire/json-literal.h"

static int list_nodes(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        json_object *node, *nodes;

        (void) args;
        TRY(job_conf_read_if_any(j, &conf, err));
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                JSON_SET(node, J_STRING("node", coroconf_get_name(node)));
        nodes = json_get(json_get(conf, "nodelist"), "node");
        *ret = nodes ? json_object_get(nodes) : json_array();
        return 0;
}

const MemberCommand command_nodes = { .run = list_nodes };

/*
 * Returns the totem section, with its interfaces by number, and without an inline key, which is a secret. Changes
 * `conf`.
 */
static json_object *totem_to_json(json_object *conf)
{
        AUTO_JSON *interfaces = json_empty_object();
        json_object *totem = json_ensure(conf, "totem", json_empty_object);

        for (unsigned link = 0; link < COROCONF_LINKS; link++) {
                json_object *section = coroconf_find_interface(conf, link);
                const char key[] = { (char) ('0' + link), '\0' };

                if (section)
                        JSON_SET(interfaces, J_VALUE(key, json_object_get(section)));
        }
        json_object_object_del(totem, "key");
        JSON_SET(totem, J_VALUE("interface", TAKE(interfaces)));
        return json_object_get(totem);
}

static int show_totem(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;

        (void) args;
        TRY(job_conf_read_if_any(j, &conf, err));
        *ret = conf ? totem_to_json(conf) : json_empty_object();
        return 0;
}

const MemberCommand command_totem = { .run = show_totem };

static int add_contact(const Core *c, json_object *node)
{
        AUTO_JSON *row = json_empty_object();
        const Member *m = membership_find(c->members, coroconf_get_name(node));

        if (https_cert_add_fingerprint(c, coroconf_get_name(node), row) < 0)
                return -ENOMEM;
        JSON_SET(node, J_TEXT("pve_addr", m ? m->ip : ""), J_STRING("pve_fp", json_get_string(row, "ssl_fingerprint")));
        return 0;
}

static int show_join(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *info = json_empty_object();
        AUTO(freep) char *text = NULL;
        const Core *c = job_get_core(j);
        const char *preferred = json_get_string(args, "node") ?: c->node;
        char digest[DIGEST_SHA1_HEX];
        json_object *node;
        TRY(job_conf_read(j, &conf, err));
        TRY(job_member_read(j, FILE_SHARED_CONF, &text, NULL, err));
        if (!coroconf_find_node(conf, preferred))
                return error_set_param(err, -EINVAL, "node",
                                       MSG(NO_SUCH_NODE_CLUSTER, "no such node '%s' in the cluster"), preferred);
        for (size_t i = 0; (node = coroconf_get_node(conf, i)); i++)
                if (add_contact(c, node) < 0)
                        return error_oom(err);
        digest_sha1_hex(text, strlen(text), digest);
        JSON_SET(info, J_VALUE("nodelist", json_object_get(json_get(json_get(conf, "nodelist"), "node"))),
                 J_STRING("preferred_node", preferred), J_STRING("config_digest", digest));
        JSON_SET(info, J_VALUE("totem", json_checked(totem_to_json(conf))));
        *ret = TAKE(info);
        return 0;
}

const MemberCommand command_join_info = { .run = show_join };

static void add_header(StrBuf *b, json_object *totem)
{
        strbuf_adds(b, "Cluster information\n-------------------\n");
        strbuf_addf(b, "Name:             %s\n", json_get_string(totem, "cluster_name") ?: "");
        strbuf_addf(b, "Config Version:   %s\n", json_get_string(totem, "config_version") ?: "-1");
        strbuf_addf(b, "Transport:        %s\n", json_get_string(totem, "transport") ?: "knet");
        strbuf_addf(b, "Secure auth:      %s\n\n", json_get_string(totem, "secauth") ?: "off");
}

static void explain_minority(StrBuf *b, const Core *c)
{
        size_t n;
        const Member *members = membership_get_members(c->members, &n);
        unsigned votes = 0;

        strbuf_adds(b, "No quorum: /etc/pve is read-only, and shared volumes can't be activated.\nMissing nodes:");
        for (size_t i = 0; i < n; i++)
                if (members[i].is_online)
                        votes += members[i].votes;
                else
                        strbuf_addf(b, " %s", members[i].name);
        strbuf_adds(b, "\nStart them: the cluster resumes by itself when most votes are back.\n"
                       "If they are running, check the network: pvesm cluster link list\n");
        if (votes > 0)
                strbuf_addf(b,
                            "Only if they are switched off and stay off: pvecm expected %u\n"
                            "If one of them runs, that command lets two nodes write to the same volume.\n",
                            votes);
}

static int show_quorum(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT, advice = STRBUF_INIT;
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO_JSON *conf = NULL;
        bool is_status = str_eq(json_get_string(args, "view"), "status");

        TRY(job_conf_read(j, &conf, err));
        TRY(job_run(j, (const char *[]) { "corosync-quorumtool", is_status ? "-siH" : "-l", NULL }, RUNTIME_TIMEOUT_S,
                    &result, err));
        if (is_status)
                add_header(&text, json_get(conf, "totem"));
        strbuf_add(&text, result.out, result.out_len);
        if (result.status == 2)
                explain_minority(&advice, job_get_core(j));
        else if (result.status != 0)
                strbuf_addf(&advice,
                            "%s\nCorosync does not answer: see journalctl -u corosync\n"
                            "If the cluster changed while this node was off, copy " FILE_OWN_CONF
                            "\nfrom a member, then start Corosync.\n",
                            result.last_error);
        if (strbuf_error(&text) < 0)
                return error_oom(err);
        *ret = JSON_OBJECT(J_STRING("text", text.data), J_INT("exitcode", result.status),
                           J_STRING("advice", advice.data));
        return 0;
}

const MemberCommand command_quorum = { .run = show_quorum };
