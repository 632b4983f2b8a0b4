/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From the command line to an exit code: find the command's row, parse its arguments, make the API call of the row,
 * print the answer. The daemon makes all decisions, and its error messages are printed unchanged.
 */
#include "cli/cli.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/api-route.h"
#include "cli/complete.h"
#include "cli/help.h"
#include "cli/hints.h"
#include "cli/holder.h"
#include "cli/man.h"
#include "cli/once.h"
#include "wire/json.h"
#include "wire/volname.h"

/* --- errors */

int cli_error(const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        va_list ap;
        int r;

        va_start(ap, fmt);
        r = str_vprintf(&text, fmt, ap);
        va_end(ap);
        if (r < 0)
                return cli_oom();
        output_text(stderr, text);
        (void) fputc('\n', stderr);
        return CLI_FAILED;
}

int cli_oom(void)
{
        (void) fputs("out of memory\n", stderr);
        return CLI_FAILED;
}

static void print_usage_line(const Verb *verb)
{
        AUTO(freep) char *usage = verb ? verb_usage(verb) : NULL;

        if (usage)
                (void) fprintf(stderr, "%s\n", usage);
}

int cli_param_error(Cli *c, const char *param, const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        va_list ap;
        int r;

        va_start(ap, fmt);
        r = str_vprintf(&text, fmt, ap);
        va_end(ap);
        if (r < 0) {
                (void) cli_oom();
                return CLI_USAGE;
        }
        (void) fprintf(stderr, "400 Parameter verification failed.\n%s: ", param);
        output_text(stderr, text);
        (void) fputc('\n', stderr);
        print_usage_line(c->verb);
        return CLI_USAGE;
}

/* For errors of args_parse(). */
static int line_error(Cli *c, const struct storaged_error *err)
{
        const char *option = str_skip(err->text, ARGS_UNKNOWN);

        if (str_eq(err->text, ARGS_MISSING)) {
                (void) fputs("400 Parameter verification failed.\n", stderr);
                hint_missing_options(c);
        } else if (*err->param) {
                return cli_param_error(c, err->param, "%s", err->text);
        } else if (option || str_skip(err->text, "Option ")) {
                output_text(stderr, err->text);
                (void) fputs("\n400 unable to parse option\n", stderr);
        } else {
                (void) fprintf(stderr, "400 %s\n", err->text);
        }
        if (option)
                hint_option(c, option);
        if (str_eq(err->text, ARGS_NOT_ENOUGH))
                hint_missing_arguments(c);
        print_usage_line(c->verb);
        return CLI_USAGE;
}

static bool is_parameter_status(long status)
{
        return status == 400 || status == 413 || status == 414 || status == 422;
}

int cli_refused(Cli *c, const Answer *a)
{
        const char *message = a->message ? a->message : "no reason given";
        size_t len = strlen(message);
        char buf[OUTPUT_CELL_SIZE];
        AUTO(freep) char *line = strndup(message, len > 0 && message[len - 1] == '\n' ? len - 1 : len);

        if (!line)
                return cli_oom();
        if (!is_parameter_status(a->status))
                return cli_error("%s", line);
        (void) fprintf(stderr, "%ld ", a->status);
        output_text(stderr, line);
        (void) fputc('\n', stderr);
        if (a->errors) {
                json_object_object_foreach (a->errors, param, text) {
                        output_text(stderr, param);
                        (void) fputs(": ", stderr);
                        output_text(stderr, output_scalar(text, buf));
                        (void) fputc('\n', stderr);
                }
                hint_accepted_values(c, a->errors);
                hint_properties(c, a->errors);
        }
        print_usage_line(c->verb);
        return CLI_USAGE;
}

/* --- requests */

static bool nobody_answers(int error)
{
        return error == -ENOENT || error == -ECONNREFUSED || error == -ENOTDIR || error == -ELOOP;
}

int cli_try_call(Cli *c, const Request *rq, Answer *ret, struct storaged_error *err)
{
        int r;

        if (!c->client && client_new(&c->client, c->paths.socket) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = client_call(c->client, rq, ret, err);
        if (nobody_answers(r) && (c->verb->flags & VERB_OFFLINE) && !rq->upload)
                return once_call(&c->paths, rq, ret, err);
        return r;
}

static int finish_call(Cli *c, int r, Answer *a, const struct storaged_error *err)
{
        if (nobody_answers(r) && !(c->verb->flags & VERB_OFFLINE))
                return cli_error("storaged is not running: %s; start it with `systemctl start storaged` or `storaged "
                                 "--root DIR`",
                                 err->text);
        if (r == -EACCES || r == -EPERM)
                return cli_error("%s; only root may use storaged", err->text);
        if (r < 0)
                return cli_error("%s", err->text);
        if (a->status < 200 || a->status > 299) {
                r = cli_refused(c, a);
                answer_deinit(a);
                return r;
        }
        return CLI_OK;
}

int cli_request(Cli *c, const Request *rq, Answer *ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = cli_try_call(c, rq, ret, &err);

        return finish_call(c, r, ret, &err);
}

int cli_call(Cli *c, const char *method, const char *path, const StrBuf *params, Answer *ret)
{
        const Request rq = { .method = method, .path = path, .params = params };

        return cli_request(c, &rq, ret);
}

int cli_call_upload(Cli *c, const char *path, const Upload *upload, Answer *ret)
{
        const Request rq = { .method = "POST", .path = path, .upload = upload };
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = cli_try_call(c, &rq, ret, &err);

        return finish_call(c, r, ret, &err);
}

/* --- the call of a row */

int cli_volume_storage(Cli *c, char *ret_id)
{
        const char *volume = args_get(&c->args, "volume"), *storage = args_get(&c->args, "storage"), *volname;
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (storage) {
                if (!storage_id_is_valid(storage, strlen(storage)))
                        return cli_param_error(c, "storage", "invalid storage id '%s': " STORAGE_ID_RULE, storage);
                (void) snprintf(ret_id, STORAGE_ID_MAX, "%s", storage);
                return 0;
        }
        if (volid_split(volume ? volume : "", ret_id, &volname, &err) < 0)
                return cli_param_error(c, *err.param ? err.param : "volume", "%s", err.text);
        return 0;
}

char *cli_volume_id(Cli *c)
{
        const char *volume = args_get(&c->args, "volume"), *storage = args_get(&c->args, "storage"), *volname;
        char id[STORAGE_ID_MAX], *s;

        if (!storage || (volid_split(volume, id, &volname, NULL) == 0 && str_eq(id, storage)))
                return strdup(volume);
        return str_printf(&s, "%s:%s", storage, volume) < 0 ? NULL : s;
}

/* Appends the value of {name} to the path. 0 or an exit code. */
static int add_placeholder(Cli *c, StrBuf *path, const char *name)
{
        const char *value = args_get(&c->args, name);
        AUTO(freep) char *volid = NULL;
        char id[STORAGE_ID_MAX];
        int r;

        if (str_eq(name, "storage") && verb_find_param(c->verb, "volume")) {
                r = cli_volume_storage(c, id);
                if (r != 0)
                        return r;
                value = id;
        } else if (str_eq(name, "volume")) {
                value = volid = cli_volume_id(c);
        }
        if (!value)
                return cli_oom();
        if (!*value)
                return cli_param_error(c, name, "must not be empty");
        client_add_encoded(path, value, str_eq(name, "volume") ? "/:@" : ":@");
        return 0;
}

void cli_add_node(Cli *c, StrBuf *path)
{
        const char *node = args_get(&c->args, "node");

        if (!node || !verb_find_param(c->verb, "node")) {
                strbuf_adds(path, CLI_NODE);
                return;
        }
        strbuf_adds(path, "/nodes/");
        client_add_encoded(path, node, "");
}

static const char *get_path(const Cli *c)
{
        return c->path ?: c->verb->path;
}

static int build_path(Cli *c, StrBuf *path)
{
        const char *p = get_path(c), *rest = str_skip(p, CLI_NODE);

        if (rest) {
                cli_add_node(c, path);
                p = rest;
        }

        while (*p) {
                const char *open = strchr(p, '{'), *close = open ? strchr(open, '}') : NULL;
                AUTO(freep) char *name = NULL;
                int r;

                if (!close) {
                        strbuf_adds(path, p);
                        break;
                }
                strbuf_add(path, p, (size_t) (open - p));
                name = strndup(open + 1, (size_t) (close - open - 1));
                if (!name)
                        return cli_oom();
                r = add_placeholder(c, path, name);
                if (r != 0)
                        return r;
                p = close + 1;
        }
        return strbuf_error(path) < 0 ? cli_oom() : 0;
}

static bool is_sent(const Cli *c, const Arg *a)
{
        if (a->param && (a->param->flags & (PARAM_LOCAL | PARAM_KEEP)))
                return false;
        return !api_path_has_param(get_path(c), a->name);
}

int cli_build(Cli *c, StrBuf *ret_path, StrBuf *ret_params)
{
        int r = build_path(c, ret_path);

        if (r != 0)
                return r;
        VEC_EACH (a, &c->args.list)
                if (is_sent(c, a))
                        client_add_param(ret_params, a->name, a->value);
        if (c->verb->flags & VERB_SYNC)
                client_add_param(ret_params, "sync", "1");
        return strbuf_error(ret_params) < 0 ? cli_oom() : 0;
}

int cli_build_dry_run(Cli *c, StrBuf *ret_path, StrBuf *ret_params)
{
        const ApiRoute *route = api_route_find("GET", get_path(c));
        int r = build_path(c, ret_path);

        assert(route);
        if (r != 0)
                return r;
        VEC_EACH (a, &c->args.list)
                if (is_sent(c, a) && param_find(route->params, a->name))
                        client_add_param(ret_params, a->name, a->value);
        return strbuf_error(ret_params) < 0 ? cli_oom() : 0;
}

/* A secret must not stand in a URL, so a route that reads with one also takes a POST. */
static const char *method_of(const Cli *c)
{
        for (size_t i = 0; str_eq(c->verb->method, "GET") && i < c->args.list.n; i++) {
                const Param *p = c->args.list.items[i].param;

                if (p && p->type == PARAM_SECRET)
                        return "POST";
        }
        return c->verb->method;
}

int cli_call_verb(Cli *c, Answer *ret)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        int r = cli_build(c, &path, &params);

        return r != 0 ? r : cli_call(c, method_of(c), path.data, &params, ret);
}

int cli_show(Cli *c, json_object *data)
{
        bool is_empty = json_object_is_type(data, json_type_array) && json_object_array_length(data) == 0;

        if (verb_get_program() == &pveum_program && args_get_bool(&c->args, "quiet"))
                return CLI_OK;
        if (c->format == OUTPUT_TEXT) {
                if (is_empty && c->verb->empty && output_is_for_people())
                        (void) puts(c->verb->empty);
                else if (c->verb->show)
                        c->verb->show(c, data);
        } else if (output_value(stdout, data, c->format) < 0) {
                return cli_oom();
        }
        return CLI_OK;
}

static int run_plain(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = cli_call_verb(c, &a);

        return r != 0 ? r : cli_show(c, a.data);
}

/* --- running a command */

/* Sizes have units on a terminal, unless --human says otherwise. */
static bool wants_units(Cli *c)
{
        if (args_get(&c->args, "human"))
                return args_get_bool(&c->args, "human");
        return output_get_terminal_width(stdout) > 0;
}

static int run_verb(Cli *c, char **words, int n_words)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        OutputStyle style = { 0 };
        const char *root;

        if (args_parse(&c->args, c->verb, words, n_words, &err) < 0)
                return line_error(c, &err);
        if (c->args.format && output_format_from_string(c->args.format, &c->format) < 0)
                return cli_param_error(
                        c, "output-format",
                        "value '%s' does not have a value in the enumeration 'text, json, json-pretty, yaml'",
                        c->args.format);
        if (c->format == OUTPUT_TEXT)
                style = (OutputStyle) { .terminal_width = output_get_terminal_width(stdout),
                                        .is_human = wants_units(c),
                                        .without_header = args_get_bool(&c->args, "noheader") };
        output_set_style(style);
        root = c->args.root ? c->args.root : getenv("STORAGED_ROOT");
        if (paths_init(&c->paths, root) < 0)
                return cli_oom();
        if ((c->verb->flags & VERB_ON_HOLDER) && holder_choose_node(c) != 0)
                return CLI_FAILED;
        return c->verb->run ? c->verb->run(c) : run_plain(c);
}

static int run_words(Cli *c, char **words, int n)
{
        const char *const *typed = (const char *const *) words;
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;
        size_t used = 0;
        int r = verb_find(typed, (size_t) n, &c->verb, &used, &names);

        if (r != VERB_FOUND) {
                help_refuse(r, typed, (size_t) n, used, &names);
                return CLI_FAILED;
        }
        r = run_verb(c, words + used, n - (int) used);
        if (r == CLI_USAGE && used < (size_t) n && strbuf_error(&names) == 0)
                help_hint_action(names.data, words[used]);
        return r;
}

static int write_version(FILE *f)
{
        (void) fprintf(f, "%s (storaged) " STORAGED_VERSION "\n", verb_program());
        return 0;
}

/* Options that need no daemon. Those that dump something are for the Makefile. */
static int run_hidden(const char *word, int *ret)
{
        static const struct {
                const char *word;
                int (*fn)(FILE *f);
        } rows[] = {
                { "--version", write_version },
                { "--dump-man", man_write },
                { "--dump-completion", complete_write },
        };

        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
                if (str_eq(word, rows[i].word)) {
                        *ret = rows[i].fn(stdout) < 0 ? cli_oom() : CLI_OK;
                        return 1;
                }
        return 0;
}

static void cli_deinit(Cli *c)
{
        c->client = client_free(c->client);
        args_deinit(&c->args);
        paths_deinit(&c->paths);
}

/* A failed write, for example to a full disk, must not look like success. */
static int close_stdout(int code)
{
        if ((fflush(stdout) != 0 || ferror(stdout)) && errno != EPIPE && code == CLI_OK)
                return cli_error("can't write the output: %s", strerror(errno));
        return code;
}

int cli_main(int argc, char **argv)
{
        AUTO(cli_deinit) Cli c = { .args = ARGS_INIT, .paths = PATHS_INIT };
        struct storaged_error err = STORAGED_ERROR_INIT;
        char *help[HELP_WORDS_MAX];
        int first = 0, n_help, code, r;

        if (argc == 2 && run_hidden(argv[1], &code))
                return close_stdout(code);
        r = args_parse_global(&c.args, argv + 1, argc - 1, &first, &err);
        n_help = help_find(argv + 1 + first, argc - 1 - first, help);
        if (n_help > 0)
                return close_stdout(run_words(&c, help, n_help));
        if (r < 0)
                return cli_error("ERROR: %s; see `%s help`", err.text, verb_program());
        return close_stdout(run_words(&c, argv + 1 + first, argc - 1 - first));
}
