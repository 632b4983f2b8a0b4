/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands about all nodes. */
#include "cli/run.h"

#include "cli/commands/show-cluster.h"
#include "wire/json.h"

/* Combines three API calls. */
int run_cluster_status(Cli *c)
{
        AUTO(answer_deinit) Answer members = ANSWER_INIT;
        AUTO(answer_deinit) Answer storages = ANSWER_INIT;
        AUTO(answer_deinit) Answer conflicts = ANSWER_INIT;
        AUTO_JSON *all = json_object_new_object();
        int r = cli_call_verb(c, &members);

        if (r == 0)
                r = cli_call(c, "GET", "/cluster/storages", NULL, &storages);
        if (r == 0)
                r = cli_call(c, "GET", "/cluster/conflicts", NULL, &conflicts);
        if (r != 0)
                return r;
        if (!all || json_add(all, "cluster", json_object_get(members.data)) < 0 ||
            json_add(all, "storages", json_object_get(storages.data)) < 0 ||
            json_add(all, "conflicts", json_object_get(conflicts.data)) < 0)
                return cli_oom();
        return cli_show(c, all);
}

/* Exit code 1 if there is a problem, for scripts and monitoring. */
int run_doctor(Cli *c)
{
        const char *all = args_get(&c->args, "all");
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT, params = STRBUF_INIT;
        int r = cli_build(c, &path, &params);
        size_t n = 0;

        if (c->verb->show == show_doctor && c->format == OUTPUT_TEXT && output_is_for_people())
                strbuf_adds(&params, "affects=1");
        if (r == 0)
                r = cli_call(c, "GET", str_eq(all, "1") ? "/cluster/doctor" : path.data, &params, &a);
        if (r == 0)
                r = cli_show(c, a.data);
        if (r == 0 && json_object_is_type(a.data, json_type_array))
                n = json_object_array_length(a.data);
        for (size_t i = 0; i < n; i++)
                if (finding_is_problem(json_object_array_get_idx(a.data, i)))
                        return CLI_FOUND;
        return r;
}
