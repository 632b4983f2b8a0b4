/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/commands/run-setup.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "cli/commands/show-cluster.h"
#include "cli/follow.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/ssh.h"
#include "wire/config/coroconf.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define STORAGES_NAMED 4u /* of a node; of more, only those that are not active are named */

/* --- the report */

static char *describe_storages(json_object *storages)
{
        const bool names_all = json_count_rows(storages) <= STORAGES_NAMED;
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        size_t n_unnamed = 0;

        JSON_EACH (row, storages) {
                const char *state = json_get_string(row, "state") ?: "unknown";

                if (names_all || !str_eq(state, "active"))
                        strbuf_addf(&text, "%s%s %s", text.len > 0 ? ", " : "", json_get_string(row, "storage") ?: "?",
                                    state);
                else
                        n_unnamed++;
        }
        if (n_unnamed > 0)
                strbuf_addf(&text, "%s%zu active", text.len > 0 ? ", " : "", n_unnamed);
        return xstrdup(text.data ?: "-");
}

void show_readiness(Cli *c, json_object *data)
{
        static const Column columns[] = {
                { .title = "Node", .key = "node", .fits_title = true },
                { .title = "State", .key = "state", .fits_title = true },
                { .title = "Storages", .key = "storages" },
        };
        AUTO_JSON *rows = json_array();

        (void) c;
        JSON_EACH (node, json_get(data, "nodes")) {
                AUTO(freep) char *storages = describe_storages(json_get(node, "storages"));

                json_array_append(
                        rows, JSON_OBJECT(J_COPY("node", node), J_COPY("state", node), J_STRING("storages", storages)));
        }
        (void) putchar('\n');
        output_array(columns, ELEMENTSOF(columns), rows);
        (void) putchar('\n');
        (void) show_causes(json_get(data, "findings"));
        JSON_EACH (storage, json_get(data, "fencing-storages")) {
                (void) fputs(storage_i == 0 ? "These storages can fence a lost node: " : ", ", stdout);
                output_text(stdout, json_object_get_string(storage) ?: "?");
        }
        if (json_count_rows(json_get(data, "fencing-storages")) > 0)
                (void) putchar('\n');
}

void setup_report(Cli *c, const char *storage)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;

        if (c->format != OUTPUT_TEXT)
                return;
        if (storage)
                client_add_param(&params, "storage", storage);
        (void) fflush(stdout);
        if (cli_try_call(c, &(Request) { .method = "POST", .path = "/cluster/readiness", .params = &params }, &a,
                         &why) < 0 ||
            a.status != 200)
                (void) cli_error("warning: can't check the nodes: %s", a.message ?: why.text);
        else
                show_readiness(c, a.data);
}

/* --- add */

static void build_lun_setup(const Cli *c, StrBuf *params)
{
        client_add_param(params, "wwid", args_get(&c->args, "lun"));
        client_add_param(params, "scan", "1");
        if (!args_get(&c->args, "vgname"))
                client_add_param(params, "vgname", args_get(&c->args, "storage"));
        if (!args_get(&c->args, "test-array"))
                client_add_param(params, "test-array", "1");
        VEC_EACH (arg, &c->args.list)
                if (!verb_list_has("type, lun, human", arg->name, strlen(arg->name)))
                        client_add_param(params, arg->name, arg->value);
}

static int add_on_lun(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO_JSON *result = NULL;
        int r;

        if (!str_eq(args_get(&c->args, "type"), "lvm"))
                return cli_param_error(c, "lun", "only the type lvm is created on a LUN");
        build_lun_setup(c, &params);
        r = cli_call(c, "POST", "/cluster/lun-setups", &params, &a);
        if (r != CLI_OK)
                return r;
        if (args_get_bool(&c->args, "dry-run"))
                return run_show_trial(c, a.data);
        r = follow_answer(c, a.data, follow_log_file(c), &result);
        return r != CLI_OK ? r : cli_show(c, result);
}

int run_add_storage(Cli *c)
{
        const bool is_on_lun = args_get(&c->args, "lun");
        const int r = is_on_lun ? add_on_lun(c) : run_add(c);

        if (r != CLI_OK || args_get_bool(&c->args, "dry-run") || args_get_bool(&c->args, "disable"))
                return r;
        /* Scripts expect no output from the forms that Proxmox VE has, too. */
        if (is_on_lun || output_is_for_people())
                setup_report(c, args_get(&c->args, "storage"));
        return r;
}

/* --- fencing prepare */

/* Runs the daemon's installer on the server, and returns the login that it prints. */
static int install_on_server(Cli *c, const char *host, json_object *installer, json_object **ret)
{
        const SshCall call = { host, json_get_string(installer, "command"), json_get_string(installer, "input"),
                               args_get(&c->args, "port") };
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        const char *last;
        int r;

        if (!coroconf_is_address(host))
                return cli_param_error(c, "host", "invalid address '%s'", host);
        r = ssh_run(&call, 1, &lines);
        if (r != CLI_OK)
                return r;
        last = lines.items[lines.n - 1];
        if (json_parse(last, strlen(last), ret) < 0 || !json_get_string(*ret, "key") ||
            !json_get_string(*ret, "host-keys"))
                return cli_error("root@%s has not answered with a key; the cluster is unchanged", host);
        return CLI_OK;
}

static int store_login(Cli *c, const char *host, json_object *login, Answer *ret)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, unused = STRBUF_INIT, params = STRBUF_INIT;
        const int r = cli_build(c, &path, &unused);

        client_add_param(&params, "host", host);
        if (args_get(&c->args, "port"))
                client_add_param(&params, "port", args_get(&c->args, "port"));
        client_add_param(&params, "key", json_get_string(login, "key"));
        client_add_param(&params, "host-keys", json_get_string(login, "host-keys"));
        return r != CLI_OK ? r : cli_call(c, "PUT", path.data, &params, ret);
}

/* Whether a node that shares the storage can't fence on it, or has not said so. */
static bool has_failed_node(json_object *readiness)
{
        JSON_EACH (node, json_get(readiness, "nodes")) {
                const bool can_fence = json_get_bool(json_get_row(json_get(node, "storages"), 0), "can-fence", true);

                if (!can_fence || str_eq(json_get_string(node, "state"), "silent"))
                        return true;
        }
        return false;
}

int run_fencing_prepare(Cli *c)
{
        AUTO(answer_deinit) Answer installer = ANSWER_INIT, readiness = ANSWER_INIT;
        AUTO(freep) char *line = NULL;
        AUTO_JSON *login = NULL;
        const char *host;
        int r = cli_call_verb(c, &installer);

        if (r != CLI_OK)
                return r;
        host = args_get(&c->args, "host");
        if (!host)
                host = json_get_string(installer.data, "host");
        r = install_on_server(c, host, installer.data, &login);
        if (r != CLI_OK)
                return r;
        line = xasprintf("installed the fence script on %s, for the export %s\n", host,
                         json_get_string(login, "path") ?: "?");
        output_text(follow_log_file(c), line);
        r = store_login(c, host, login, &readiness);
        if (r == CLI_OK)
                r = cli_show(c, readiness.data);
        return r == CLI_OK && has_failed_node(readiness.data) ? CLI_FOUND : r;
}
