/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Prints hints on stderr after a command-line error, so that the user can correct all mistakes in the next attempt. */
#include "cli/cli.h"

/* Names all arguments and required options that are missing, in one line. */
void hint_missing_arguments(const Cli *c);
/* Prints an error for each required option that is missing. */
void hint_missing_options(const Cli *c);
/* Suggests the command's option that is nearest to an unknown one. */
void hint_option(const Cli *c, const char *typed);
/* Prints hints after the daemon's `errors`: similar property names, and further properties that are missing. */
void hint_properties(Cli *c, json_object *errors);
/* Prints the help of each option whose value the daemon has refused for its type. */
void hint_accepted_values(const Cli *c, json_object *errors);
