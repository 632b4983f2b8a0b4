/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passwords and second factors: what pvesm asks for on the terminal, and what it prints. */
#include "cli/commands/run-login.h"

#include "cli/run.h"
#include "cli/secret.h"
#include "cli/show.h"
#include "wire/json.h"

static int ask(Cli *c, const char *name, const char *prompt, char **ret)
{
        int r = secret_ask(prompt, ret);

        if (r == -EINTR)
                return cli_error("cancelled");
        return r < 0 ? cli_param_error(c, name, "nothing was entered (%s)", strerror(-r)) : 0;
}

static int set(Cli *c, const char *name, const char *value)
{
        return args_set(&c->args, name, value, verb_find_param(c->verb, name)) < 0 ? cli_oom() : 0;
}

int run_passwd(Cli *c)
{
        AUTO(freep) char *first = NULL, *second = NULL;
        int r;

        if (*(args_get(&c->args, "password") ?: ""))
                return run_warned(c);
        r = ask(c, "password", "Enter new password: ", &first);
        if (r == 0 && isatty(STDIN_FILENO))
                r = ask(c, "password", "Retype new password: ", &second);
        if (r != 0)
                return r;
        if (second && !str_eq(first, second))
                return cli_error("the passwords differ; nothing was changed");
        r = set(c, "password", first);
        if (r != 0)
                return r;
        return run_warned(c);
}

int run_ticket(Cli *c)
{
        int r = args_get(&c->args, "password") ? 0 : set(c, "password", "");

        if (r != 0)
                return r;
        r = run_take_secrets(c);
        if (r != 0)
                return r;
        return run_warned(c);
}

void show_ticket(Cli *c, json_object *data)
{
        show_text(c, json_get(data, "ticket"));
}

static int make_key(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf uri = STRBUF_INIT;
        unsigned char bytes[32];

        if (getentropy(bytes, sizeof(bytes)) < 0)
                return cli_error("can't generate a key: %s", strerror(errno));
        strbuf_adds(&uri, "otpauth://totp/storaged:");
        client_add_encoded(&uri, args_get(&c->args, "userid"), "@");
        strbuf_adds(&uri, "?issuer=storaged&secret=");
        for (size_t i = 0; i < sizeof(bytes); i++)
                strbuf_addc(&uri, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[bytes[i] % 32]);
        if (strbuf_error(&uri) < 0)
                return cli_oom();
        (void) fprintf(stderr, "Add this key to an authenticator app: %s\n", uri.data);
        return set(c, "totp", uri.data);
}

int run_tfa_add(Cli *c)
{
        AUTO(freep) char *code = NULL;
        bool is_totp = str_eq(args_get(&c->args, "type"), "totp");
        int r = is_totp && !args_get(&c->args, "totp") ? make_key(c) : 0;

        if (r != 0)
                return r;
        if (is_totp && !args_get(&c->args, "value")) {
                r = ask(c, "value", "Enter the code that the app shows: ", &code);
                if (r != 0)
                        return r;
                r = set(c, "value", code);
                if (r != 0)
                        return r;
        }
        return run_warned(c);
}

static size_t count(const json_object *array)
{
        return json_object_is_type(array, json_type_array) ? json_object_array_length(array) : 0;
}

static int get_factors(Cli *c, Answer *ret)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        strbuf_adds(&path, "/access/tfa/");
        client_add_encoded(&path, args_get(&c->args, "userid"), "@");
        return strbuf_error(&path) < 0 ? cli_oom() : cli_call(c, "GET", path.data, NULL, ret);
}

int run_tfa_delete(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r;

        if (args_get(&c->args, "id"))
                return run_warned(c);
        r = get_factors(c, &a);
        if (r != 0)
                return r;
        /* The recovery keys are listed last. They go first, because they vanish with the last authenticator. */
        for (size_t i = count(a.data); i-- > 0;) {
                r = set(c, "id", json_get_string(json_object_array_get_idx(a.data, i), "id") ?: "");
                if (r != 0)
                        return r;
                r = run_warned(c);
                if (r != 0)
                        return r;
        }
        return CLI_OK;
}

int run_tfa_list(Cli *c)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r;

        if (!args_get(&c->args, "userid"))
                return run_warned(c);
        r = get_factors(c, &a);
        if (r != 0)
                return r;
        return cli_show(c, a.data);
}

static void print_table(const Column *columns, size_t n_columns, json_object *array)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(array, &rows, &n) < 0 || output_table(stdout, columns, n_columns, rows, n, false) < 0)
                (void) cli_oom();
}

#define COLUMN(title_, key_) { .title = (title_), .key = (key_), .extra = 1, .fits_title = true }

void show_realms(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Realm", "realm"), COLUMN("Type", "type"),
                                          COLUMN("Default", "default"), COLUMN("TFA", "tfa"),
                                          COLUMN("Comment", "comment") };

        (void) c;
        print_table(columns, sizeof(columns) / sizeof(columns[0]), data);
}

void show_realm(Cli *c, json_object *data)
{
        (void) c;
        if (output_object(stdout, data) < 0)
                (void) cli_oom();
}

void show_factors(Cli *c, json_object *data)
{
        static const Column columns[] = { COLUMN("Type", "type"), COLUMN("Id", "id"), COLUMN("Enabled", "enable"),
                                          COLUMN("Description", "description") };
        const size_t n_columns = sizeof(columns) / sizeof(columns[0]);

        if (args_get(&c->args, "userid")) {
                print_table(columns, n_columns, data);
                return;
        }
        for (size_t i = 0; i < count(data); i++) {
                json_object *user = json_object_array_get_idx(data, i);

                (void) fputs(i > 0 ? "\n" : "", stdout);
                output_text(stdout, json_get_string(user, "userid") ?: "");
                (void) puts(json_get(user, "totp-locked") || json_get(user, "tfa-locked-until") ? " (locked):" : ":");
                print_table(columns, n_columns, json_get(user, "entries"));
        }
}

void show_new_factor(Cli *c, json_object *data)
{
        const json_object *keys = json_get(data, "recovery");

        (void) c;
        for (size_t i = 0; i < count(keys); i++)
                (void) puts(json_object_get_string(json_object_array_get_idx(keys, i)));
}
