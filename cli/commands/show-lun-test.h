/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Prints the results of testing arrays. */
#include "cli/cli.h"

void show_lun_tests(Cli *c, json_object *data);
void show_lun_test(Cli *c, json_object *data);
/* Prints how the task of `lun test` has ended. */
void show_lun_test_outcome(Cli *c, json_object *data);
/* Adds the array's facts and its verdict to `lun show`. This is for people, so a failure is not reported. */
void show_lun_array(Cli *c, json_object *lun);
