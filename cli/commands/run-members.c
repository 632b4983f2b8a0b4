/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of membership commands that need the administrator's terminal: questions, passwords and ssh. */
#include "cli/commands/run-members.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/shell.h"
#include "cli/commands/run-setup.h"
#include "cli/output-file.h"
#include "cli/run.h"
#include "cli/secret.h"
#include "cli/ssh.h"
#include "wire/config/coroconf.h"

#define KEY_SIZE 256
#define KEY_MODE 0400 /* as corosync-keygen sets it */

static int set(Cli *c, const char *name, const char *value)
{
        return args_set(&c->args, name, value, NULL) < 0 ? cli_oom() : 0;
}

static void pass_on(Cli *c, StrBuf *params, const char *name)
{
        if (args_get(&c->args, name))
                client_add_param(params, name, args_get(&c->args, name));
}

static int confirm_fingerprint(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        const char *fingerprint;
        char line[8] = "";
        int r;

        pass_on(c, &params, "hostname");
        pass_on(c, &params, "port");
        r = cli_call(c, "GET", "/cluster/config/fingerprint", &params, &a);
        if (r != 0)
                return r;
        fingerprint = json_object_get_string(a.data) ?: "";
        (void) fprintf(stderr,
                       "X509 SHA256 key fingerprint is %s.\nAre you sure you want to continue connecting (yes/no)? ",
                       fingerprint);
        if (!fgets(line, sizeof(line), stdin) || !str_eq(line, "yes\n"))
                return cli_error("the fingerprint was not confirmed: compare it with %s cert show on that node",
                                 verb_main_program());
        return set(c, "fingerprint", fingerprint);
}

static int ask_secret(Cli *c, const char *name, const char *prompt)
{
        AUTO(freep) char *secret = NULL;

        return secret_ask(prompt, &secret) < 0 ? cli_param_error(c, name, "none was entered") : set(c, name, secret);
}

static int get_credentials(Cli *c)
{
        const char *host = args_get(&c->args, "hostname"), *token = args_get(&c->args, "token");
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        int r;

        if (token)
                return *token ? 0 : ask_secret(c, "token", "Token: ");
        if (!host || !coroconf_is_address(host))
                return cli_param_error(c, "hostname", "give the name or address of a member, or --token");
        if (args_get_bool(&c->args, "use_ssh")) {
                r = ssh_run(&(SshCall) { host, "storagectl cluster token" }, 1, &lines);
                return r != 0 ? r : set(c, "token", lines.items[lines.n - 1]);
        }
        r = ask_secret(c, "password", "Please enter superuser (root) password of the member: ");
        return r != 0 || args_get(&c->args, "fingerprint") ? r : confirm_fingerprint(c);
}

int run_join(Cli *c)
{
        AUTO(freep) char *cwd = getcwd(NULL, 0);
        const char *below = cwd ? str_skip(cwd, c->paths.cluster) : NULL;
        int r;

        if (below && (!*below || *below == '/'))
                return cli_error("leave %s first: the join replaces it", c->paths.cluster);
        r = get_credentials(c);
        if (r == CLI_OK)
                r = run_task(c);
        if (r == CLI_OK && output_is_for_people())
                setup_report(c, NULL);
        return r;
}

int run_removal(Cli *c)
{
        return args_get_bool(&c->args, "dry-run") ? run_warned(c) : run_task(c);
}

int run_leave(Cli *c)
{
        int r = set(c, "sync", "0");

        if (r != 0)
                return r;
        return run_removal(c);
}

static const char sign_script[] = "set -e\n"
                                  "db=/etc/corosync/qnetd/nssdb file=$(mktemp)\n"
                                  "trap 'rm -f \"$file\"' EXIT\n"
                                  "[ -e $db/qnetd-cacert.crt ] || corosync-qnetd-certutil -i >&2\n"
                                  "echo \"$request\" | base64 -d > \"$file\"\n"
                                  "corosync-qnetd-certutil -s -c \"$file\" -n \"$cluster\" >&2\n"
                                  "base64 -w0 $db/qnetd-cacert.crt; echo\n"
                                  "base64 -w0 \"$db/cluster-$cluster.crt\"\n";

int run_qdevice_setup(Cli *c)
{
        AUTO(strbuf_deinit) StrBuf params = STRBUF_INIT, script = STRBUF_INIT;
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        const char *address = args_get(&c->args, "address");
        int r;

        if (!coroconf_is_address(address))
                return cli_param_error(c, "address", "invalid address '%s'", address);
        pass_on(c, &params, "force");
        r = cli_call(c, "POST", "/cluster/config/qdevice/request", &params, &a);
        if (r != 0)
                return r;
        shell_add_word(&script, "request=", json_get_string(a.data, "request") ?: "");
        shell_add_word(&script, " cluster=", json_get_string(a.data, "cluster") ?: "");
        strbuf_addf(&script, "\n%s", sign_script);
        r = strbuf_error(&script) < 0 ? cli_oom() : ssh_run(&(SshCall) { address, script.data }, 2, &lines);
        if (r != 0)
                return r;
        r = set(c, "ca", lines.items[lines.n - 2]);
        if (r != 0)
                return r;
        r = set(c, "certificate", lines.items[lines.n - 1]);
        if (r != 0)
                return r;
        return run_task(c);
}

static int show_view(Cli *c, const char *view)
{
        AUTO(answer_deinit) Answer a = ANSWER_INIT;
        int r = set(c, "view", view);

        if (r != 0)
                return r;
        r = cli_call_verb(c, &a);
        if (r != 0)
                return r;
        r = cli_show(c, a.data);
        if (r != 0)
                return r;
        return (int) json_get_int(a.data, "exitcode", 0);
}

int run_quorum(Cli *c)
{
        return show_view(c, "status");
}

int run_nodes(Cli *c)
{
        return show_view(c, "nodes");
}

int run_updatecerts(Cli *c)
{
        if (!args_get_bool(&c->args, "silent"))
                return run_task(c);
        if (freopen("/dev/null", "w", stdout) && freopen("/dev/null", "w", stderr))
                (void) run_task(c);
        return CLI_OK;
}

int run_keygen(Cli *c)
{
        const char *path = args_get(&c->args, "filename");
        AUTO(freep) char *copy = xstrdup(path);
        uint8_t key[KEY_SIZE];
        int r = fs_mkdir_p(dirname(copy), 0755);

        if (r >= 0 && getentropy(key, sizeof(key)) < 0)
                r = -errno;
        if (r >= 0)
                r = output_file_write(path, key, sizeof(key), KEY_MODE, OUTPUT_FILE_CREATE);
        return r < 0 ? cli_error("can't create %s: %s", path, strerror(-r)) : CLI_OK;
}
