/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A fake cluster for tests that use play.h. It has the nodes n1, which runs the job, and n2. The test supplies each
 * node's answers.
 *
 * Each request is recorded as a line in play->calls, such as "n2 lock-stop vgname=vg1". The line also names the storage
 * locks that are held during the request.
 *
 * One storage is defined: 'ibm', on the volume group vg1. Include cmocka before this header.
 */
#include "api/http/server.h"
#include "modules/guest/inventory.h"
#include "core/nodes/links.h"
#include "modules/san/lun/lun.h"
#include "core/storage/storage.h"
#include "tests/unit/core/play.h"

/*
 * Returns a node's answer as JSON, which the caller frees, or NULL for null. A request is like "lock-stop vgname=vg1".
 */
static char *nodes_answer(unsigned node, const char *request);
/* The request that a node refuses; NULL: none. */
static const char *nodes_refuse;

static inline void assert_contains(const char *text, const char *part)
{
        if (!text || !strstr(text, part))
                fail_msg("'%s' is not in '%s'", part, text ? text : "");
}

/* --- faking the requests to both nodes */

typedef struct PlayedCall {
        link_fn link;          /* the callback for a request to n2 */
        worker_done_fn worker; /* the callback for a request to n1 */
        void *userdata;
} PlayedCall;

static void nodes_on_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        const char *text = err ? "" : json_text(reply->data);
        AUTO(freep) PlayedCall *n = userdata;
        AUTO(freep) char *body = NULL;

        if (str_printf(&body, n->link && !err ? "{\"data\":%s}" : "%s", text) < 0)
                abort();
        if (n->link)
                n->link(n->userdata, err ? 0 : 200, body, strlen(body), err);
        else
                n->worker(n->userdata, body, strlen(body), err);
}

static void nodes_request(unsigned node, const char *request, reply_fn fn, void *userdata)
{
        AUTO_JSON *locks = cluster_locks_to_json(play->core.locks);
        AUTO(freep) char *answer = nodes_answer(node, request);
        AUTO(strbuf_deinit) StrBuf held = STRBUF_INIT;

        strbuf_adds(&held, "");
        for (size_t i = 0; i < json_object_array_length(locks); i++) {
                const char *name = json_get_string(json_object_array_get_idx(locks, i), "name");

                if (str_skip(name, "storage-"))
                        strbuf_addf(&held, " (%s)", name);
        }
        play_reply(fn, userdata, answer, "n%u %s%s", node, request, held.data);
}

/* Sends a fake request of the form "action a=1 b=2", with sorted arguments, and with | for line ends. */
static void nodes_act(unsigned node, const char *action, StrList *args, PlayedCall call)
{
        PlayedCall *n = malloc(sizeof(*n));
        AUTO(freep) char *text = NULL, *request = NULL;

        strlist_sort(args);
        text = strlist_join(args, " ");
        if (!n || !text || str_printf(&request, "%s%s%s", action, args->n ? " " : "", text) < 0)
                abort();
        for (char *c = request; (c = strchr(c, '\n'));)
                *c = '|';
        *n = call;
        nodes_request(node, request, nodes_on_reply, n);
}

/* Decodes percent-encoding in place. */
static void nodes_decode(char *text)
{
        for (char *c = text; (c = strchr(c, '%')); c++) {
                const char hex[] = { c[1], c[2], '\0' };

                *c = (char) strtoul(hex, NULL, 16);
                (void) memmove(c + 1, c + 3, strlen(c + 3) + 1);
        }
}

int __wrap_links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err);
int __wrap_links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err)
{
        const char *path = str_skip(call->target, "/api2/json/nodes/n2/"), *query = strchr(call->target, '?');
        AUTO(freep) char *form = strndup(call->body ? call->body : "", call->len), *action = NULL;
        AUTO(strlist_deinit) StrList args = STRLIST_INIT;

        (void) l, (void) err;
        if (!path || !form || strlist_split(&args, query ? query + 1 : form, "&") < 0)
                abort();
        for (size_t i = 0; i < args.n; i++)
                nodes_decode(args.items[i]);
        action = strndup(path, strcspn(path, "?"));
        if (str_eq(action, "luns"))
                strlist_deinit(&args);
        nodes_act(2, strrchr(action, '/') ? strrchr(action, '/') + 1 : action, &args,
                  (PlayedCall) { fn, NULL, userdata });
        return 0;
}

/* Fakes an inventory without guests. */
int __wrap_job_inventory(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err);
int __wrap_job_inventory(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err)
{
        (void) j, (void) q, (void) ret, (void) err;
        return 0;
}

bool __wrap_links_lack_certificate(const Links *l);
bool __wrap_links_lack_certificate(const Links *l)
{
        (void) l;
        return false;
}

int __wrap_oneshot_run(Core *c, const Type *type, const StorageConfig *s, const StorageCall *call, OneShot **ret,
                       struct storaged_error *err);
int __wrap_oneshot_run(Core *c, const Type *type, const StorageConfig *s, const StorageCall *call, OneShot **ret,
                       struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList args = STRLIST_INIT;

        (void) c, (void) type, (void) s, (void) ret, (void) err;
        json_object_object_foreach (json_get(call->args, "params"), key, value) {
                AUTO(freep) char *arg = NULL;

                if (str_printf(&arg, "%s=%s", key, json_object_get_string(value)) < 0 || strlist_adds(&args, arg) < 0)
                        abort();
        }
        nodes_act(1, json_get_string(call->args, "action"), &args, (PlayedCall) { NULL, call->done, call->userdata });
        return 0;
}

void __wrap_luns_query(Core *c, unsigned flags, reply_fn fn, void *userdata);
void __wrap_luns_query(Core *c, unsigned flags, reply_fn fn, void *userdata)
{
        (void) c, (void) flags;
        nodes_request(1, "luns", fn, userdata);
}

/* --- faking the cluster's membership, and running jobs on that cluster */

static Member nodes_members[] = { { .name = "n2", .is_online = true },
                                  { .name = "n1", .is_online = true, .is_local = true } };

const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n);
const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n)
{
        (void) m;
        *ret_n = 2;
        return nodes_members;
}

const Member *__wrap_membership_find(const Membership *m, const char *name);
const Member *__wrap_membership_find(const Membership *m, const char *name)
{
        (void) m;
        if (str_eq(name, "n2"))
                return &nodes_members[0];
        return str_eq(name, "n1") ? &nodes_members[1] : NULL;
}

static void nodes_prepare(Core *c)
{
        static const char plugins[] =
                "[{\"abi\":1,\"name\":\"lvm\",\"naming\":\"lvm\",\"sharing\":\"flag\",\"contents\":[\"images\"],"
                "\"default-contents\":[\"images\"],\"formats\":[\"raw\"],\"default-format\":\"raw\","
                "\"operations\":[\"act\"],\"properties\":[{\"name\":\"vgname\",\"type\":\"standard\"},"
                "{\"name\":\"shared\",\"type\":\"standard\"}],"
                "\"actions\":[{\"name\":\"lock-check\"},{\"name\":\"vg-info\"},{\"name\":\"vg-create\"},"
                "{\"name\":\"vg-extend\"},{\"name\":\"vg-reduce\"},{\"name\":\"vg-destroy\"},{\"name\":\"vg-convert\"},"
                "{\"name\":\"lock-start\"},{\"name\":\"lock-stop\"},{\"name\":\"pv-resize\"},"
                "{\"name\":\"check-blank\"}]},"
                "{\"abi\":1,\"name\":\"multipath\",\"naming\":\"lun\",\"sharing\":\"always\",\"contents\":[\"images\"],"
                "\"default-contents\":[\"images\"],\"formats\":[\"raw\"],\"default-format\":\"raw\","
                "\"operations\":[\"act\"],\"properties\":[],\"actions\":[{\"name\":\"config-check\"},{\"name\":\"lun-"
                "scan\"},"
                "{\"name\":\"lun-rescan\"},{\"name\":\"lun-resize-map\"},{\"name\":\"lun-block\"},"
                "{\"name\":\"lun-unblock\"},{\"name\":\"lun-flush\"},{\"name\":\"lun-delete\"},{\"name\":\"lun-prove\"}"
                "]}]";
        static const char config[] = "lvm: ibm\n\tvgname vg1\n\tshared 1\n\tcontent images\n";
        AUTO_JSON *list = NULL;

        assert_int_equal(json_parse(plugins, strlen(plugins), &list), 0);
        for (size_t i = 0; i < json_object_array_length(list); i++)
                assert_int_equal(schema_add_plugin(c->schema, "/x.so", json_object_array_get_idx(list, i), NULL), 0);
        assert_int_equal(fs_write_atomic(c->paths.config, config, strlen(config), 0644), 0);
        assert_int_equal(config_reload(c, NULL), 0);
        api_serve_core();
        c->links = (Links *) play; /* a dummy, which only must not be NULL */
        play->fails[0] = nodes_refuse;
        strbuf_adds(&play->calls, "");
}

/* Frees the fake cluster, if any. Runs as cmocka's teardown, and between two runs of a job. */
static int nodes_teardown(void **state)
{
        return play ? play_teardown(state) : 0;
}

/* Runs the job on a new cluster. Returns how it ended: "OK", or the error. */
static const char *nodes_run(void (*begin)(Core *c))
{
        AUTO_JSON *locks = NULL;
        void *state = NULL;

        (void) nodes_teardown(&state);
        (void) play_setup(&state);
        nodes_prepare(&play->core);
        play_run(begin);
        locks = cluster_locks_to_json(play->core.locks);
        assert_int_equal(json_object_array_length(locks), 0);
        return play->text;
}

static inline unsigned nodes_cuts(enum play_cut cut, void (*begin)(Core *c), void (*check)(Core *c))
{
        void *state = NULL;

        (void) nodes_teardown(&state);
        return play_cuts(cut, nodes_prepare, begin, check);
}

/*
 * Runs the job once for each request in `calls`, makes that request fail with the message "played", and then calls
 * `check`.
 */
static inline void nodes_refuse_each(const char *calls, void (*begin)(Core *c), void (*check)(Core *c))
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;

        assert_int_equal(strlist_split(&lines, calls, "\n"), 0);
        for (size_t i = 0; i < lines.n; i++) {
                nodes_refuse = lines.items[i];
                (void) nodes_run(begin);
                check(&play->core);
        }
        nodes_refuse = NULL;
}
