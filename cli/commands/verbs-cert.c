/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands for the certificate of the HTTPS port. */
#include <time.h>

#include "cli/cli.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json.h"

static void print_line(const char *label, const char *text)
{
        printf("%-12s ", label);
        output_text(stdout, text ? text : "");
        (void) fputc('\n', stdout);
}

static void show_certificate(Cli *c, json_object *row)
{
        json_object *names = json_get(row, "san");
        time_t end = (time_t) json_get_int(row, "notafter", 0);
        char buf[OUTPUT_CELL_SIZE];
        struct tm tm;

        (void) c;
        print_line("File", json_get_string(row, "filename"));
        print_line("In use", json_get_bool(row, "active", false) ? "yes" : "no");
        print_line("Subject", json_get_string(row, "subject"));
        print_line("Issuer", json_get_string(row, "issuer"));
        for (size_t i = 0; json_object_is_type(names, json_type_array) && i < json_object_array_length(names); i++)
                print_line(i == 0 ? "Valid for" : "", output_scalar(json_object_array_get_idx(names, i), buf));
        if (localtime_r(&end, &tm) && strftime(buf, sizeof(buf), "%F %T", &tm) > 0)
                print_line("Expires", buf);
        print_line("Fingerprint", json_get_string(row, "fingerprint"));
}

static void show_certificates(Cli *c, json_object *rows)
{
        for (size_t i = 0; json_object_is_type(rows, json_type_array) && i < json_object_array_length(rows); i++) {
                if (i > 0)
                        (void) fputc('\n', stdout);
                show_certificate(c, json_object_array_get_idx(rows, i));
        }
}

static const Param cert_set_params[] = {
        { .name = "certificates",
          .type = PARAM_FILE,
          .text = "PEM file with the certificate, followed by its issuers." },
        { .name = "key", .type = PARAM_FILE, .text = "PEM file with the private key, without a passphrase." },
        P_END,
};

static const Verb cert_verbs[] = {
        { .name = "cert show",
          .text = "Show the node's certificates for HTTPS.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/certificates/info",
          .show = show_certificates,
          .subject = SUBJECT_GENERAL },
        { .name = "cert set",
          .text = "Use your own certificate for HTTPS. New connections get it at once.",
          .arguments = "certificates key",
          .omits = "restart",
          .params = cert_set_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/certificates/custom",
          .show = show_certificate,
          .run = run_add },
        { .name = "cert remove",
          .text = "Delete the custom certificate. The node then uses its own again.",
          .omits = "restart",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = NODE "/certificates/custom" },
        { 0 },
};

const CommandTable cert_commands[] = { { PROGRAM_PVESM, cert_verbs }, { 0 } };
