/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "api/daemon-options.h"

#include <arpa/inet.h>
#include <assert.h>

#include "api/http/https-port.h"
#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/config/datacenter.h"
#include "wire/json-literal.h"

#define DIRECTORY "/etc/storaged"
#define FILE_NAME DIRECTORY "/daemon.cfg"
#define FILE_MAX 65536u
#define NUMBER(name, max, text) { name, PARAM_INTEGER, 0, 1, max, .description = text }

static const char *const levels[] = { "error", "warning", "info", "debug", NULL };

const ParamSpec daemon_option_params[] = {
        { .name = "https-listen", .description = "[ADDRESS:]PORT for the web interface and the API, or off." },
        { .name = "trusted-proxies",
          .description = "The networks of reverse proxies whose X-Forwarded-For names the caller, with commas." },
        { .name = "listen", .description = "The IP address for requests from other nodes." },
        NUMBER("port", 65535, "The port for requests from other nodes; the same on all nodes. Default: 8016."),
        NUMBER("max-workers", 100000, "The most worker processes. Default: 512."),
        NUMBER("max-abandoned", 100000, "The most workers that hang in the kernel. Default: 64."),
        NUMBER("gone-after", 100000, "The seconds that a takeover without a fence waits. Default: 150."),
        NUMBER("lock-life", 100000, "The seconds after which a lock in a plain directory expires. Default: 120."),
        NUMBER("node-grace", 100000, "The seconds to wait for a silent node, beyond the usual 3."),
        NUMBER("stall-wait", 100000, "The seconds that starts and changes wait for a storage that hangs. Default: 60."),
        { .name = "log-level", .type = PARAM_ENUM, .values = levels, .description = "Default: info." },
        { .name = "delete", .flags = PARAM_LIST, .description = "Options that get their default again." },
        { 0 },
};
static_assert(ELEMENTSOF(daemon_option_params) <= DAEMON_OPTIONS_MAX);

static bool is_valid(const ParamSpec *p, const char *value)
{
        AUTO(strlist_deinit) StrList proxies = STRLIST_INIT;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        struct in6_addr address;
        uint64_t number;

        if (p->type == PARAM_INTEGER)
                return parse_u64(value, &number) >= 0 && number >= (uint64_t) p->min && number <= (uint64_t) p->max;
        for (const char *const *word = p->values; word && *word; word++)
                if (str_eq(*word, value))
                        return true;
        if (str_eq(p->name, "https-listen"))
                return https_port_parse(&(HttpsPortOptions) { 0 }, value) >= 0;
        if (str_eq(p->name, "trusted-proxies"))
                return https_port_get_proxies(&(HttpsPortOptions) { .trusted_proxies = value }, &proxies, &ignored) >=
                       0;
        return str_eq(p->name, "listen") && inet_pton(strchr(value, ':') ? AF_INET6 : AF_INET, value, &address) == 1;
}

/* Returns why the option can't be used, or NULL. */
static const char *check_option(const char *key, const char *value)
{
        for (const ParamSpec *p = daemon_option_params; p->name; p++)
                if (str_eq(p->name, key))
                        return is_valid(p, value) ? NULL : MSG(SEE_HELP_DAEMON_SET, "see `pvesm help daemon set`");
        return MSG(NO_SUCH_KEY, "there is no such key");
}

static int read_text(const Paths *p, char **ret, size_t *ret_len, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s" FILE_NAME, p->root);
        const int r = fs_read_file(path, FILE_MAX, ret, ret_len);

        if (r == -ENOENT)
                *ret = xstrdup("");
        else if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(r));
        return 0;
}

int daemon_options_read(const Paths *p, json_object **ret, struct storaged_error *err)
{
        static const OptionsFormat format = { .allows_indent = true, .check = check_option };
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        AUTO(freep) char *text = NULL;
        AUTO_JSON *lines = NULL;
        size_t len = 0;

        TRY(read_text(p, &text, &len, err));
        alloc_check(datacenter_parse(text, len, &format, &lines, &ignored) >= 0);
        ignored_report(FILE_NAME, &ignored);
        *ret = json_empty_object();
        json_object_object_foreach (lines, key, value)
                if (!check_option(key, json_object_get_string(value)))
                        JSON_SET(*ret, J_COPY(key, lines));
        return 0;
}

int daemon_options_change(const Paths *p, const struct storaged_pair *pairs, size_t n_pairs, struct storaged_error *err)
{
        AUTO(freep) char *directory = xasprintf("%s" DIRECTORY, p->root), *path = xasprintf("%s" FILE_NAME, p->root);
        AUTO(strbuf_deinit) StrBuf next = STRBUF_INIT;
        AUTO(freep) char *text = NULL;
        size_t len = 0;
        int r;

        for (const struct storaged_pair *pair = pairs; pair < pairs + n_pairs; pair++) {
                const char *reason = pair->value ? check_option(pair->key, pair->value) : NULL;

                if (reason)
                        return error_set_param(err, -EINVAL, pair->key, MSG(INVALID_THING, "invalid %s '%.100s': %s"),
                                               pair->key, pair->value, reason);
        }
        TRY(read_text(p, &text, &len, err));
        alloc_check(datacenter_edit(text, len, pairs, n_pairs, &next) >= 0);
        r = fs_mkdir_p(directory, 0755);
        if (r >= 0)
                r = fs_write_atomic(path, next.data, next.len, 0644);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), path, fs_strerror(r)) : 0;
}

int daemon_options_list_words(const char *root, StrList *ret, struct storaged_error *err)
{
        AUTO(paths_deinit) Paths paths = PATHS_INIT;
        AUTO_JSON *options = NULL;

        if (paths_init(&paths, root) < 0) /* daemon_new() reports that */
                return 0;
        TRY(daemon_options_read(&paths, &options, err));
        json_object_object_foreach (options, key, value) {
                AUTO(freep) char *word = xasprintf("--%s=%s", key, json_object_get_string(value));

                strlist_append(ret, word);
        }
        return 0;
}
