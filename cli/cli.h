/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One run of pvesm: its arguments, requests to the daemon, and error messages. */
#include <stdbool.h>
#include <stdio.h>

#include "base/paths.h"
#include "cli/args.h"
#include "cli/client.h"
#include "cli/output.h"
#include "cli/verb.h"

enum {
        CLI_OK = 0,
        CLI_FOUND = 1,   /* config check and doctor: they have found problems */
        CLI_USAGE = 2,   /* a parameter is wrong */
        CLI_FAILED = 255 /* missing or unknown command, or it failed */
};

struct Cli {
        const Verb *verb;
        const char *path; /* replaces the path in the row of the command; or NULL */
        Args args;
        Paths paths;
        enum output_format format;
        Client *client; /* created by the first request */
};

/* The whole program. Returns the exit code. */
int cli_main(int argc, char **argv);

/* One request. 0 with *ret if it succeeds, else an exit code after an error message. `params` may be NULL. */
int cli_call(Cli *c, const char *method, const char *path, const StrBuf *params, Answer *ret);
/* The same for any request. */
int cli_request(Cli *c, const Request *rq, Answer *ret);
int cli_call_upload(Cli *c, const char *path, const Upload *upload, Answer *ret);
/* The same without error messages: a negative errno with `err` if there is no answer; *ret may have any status. */
int cli_try_call(Cli *c, const Request *rq, Answer *ret, struct storaged_error *err);

/* Path and parameters of the API call of the command. 0 or an exit code. */
int cli_build(Cli *c, StrBuf *ret_path, StrBuf *ret_params);
/* The same for a dry run that is a GET of the command's path. Options that this route lacks are left out. */
int cli_build_dry_run(Cli *c, StrBuf *ret_path, StrBuf *ret_params);
/* Appends "/nodes/NODE" for --node, or for the local node. */
void cli_add_node(Cli *c, StrBuf *path);
/* Makes the API call of the command. Returns as cli_call(). */
int cli_call_verb(Cli *c, Answer *ret);
/* Prints the data in the format of --output-format. Returns an exit code. */
int cli_show(Cli *c, json_object *data);

/* The storage of the parameter `volume`, or --storage; ret_id has STORAGE_ID_MAX bytes. 0 or an exit code. */
int cli_volume_storage(Cli *c, char *ret_id);
/* "STOREID:VOLNAME" for the parameter `volume`. The caller frees it; NULL if out of memory. */
char *cli_volume_id(Cli *c);

/* Print an error. The first one adds the usage line and returns CLI_USAGE, the second returns CLI_FAILED. */
int cli_param_error(Cli *c, const char *param, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
int cli_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
int cli_oom(void);
/* Prints why the daemon refused. Returns the exit code. */
int cli_refused(Cli *c, const Answer *a);
