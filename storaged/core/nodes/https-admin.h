/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists, sets and removes the certificates of the HTTPS port, also while the port is off. */
#include "core/core.h"

/* Returns a new array with a row for each certificate file. */
json_object *https_admin_list(const Core *c);
/* Installs a custom certificate, and sets *ret to its description, in the form that https_admin_list() uses. */
int https_admin_set(Core *c, const char *chain, const char *key, bool may_replace, json_object **ret,
                    struct storaged_error *err);
int https_admin_remove(Core *c, struct storaged_error *err);
