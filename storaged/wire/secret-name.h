/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The names of the secrets in which libvirt keeps the keys of RBD storages: storaged-STORAGE@USER. Definitions from
 * 0.4.0 and earlier have the name storaged-STORAGE.
 */
#include "wire/volname.h"

#define SECRET_NAME_PREFIX "storaged-"

/* Returns the secret's name. The caller frees the result, which is NULL if memory is short. */
char *secret_name_make(const char *storage, const char *user);
/* Extracts the storage id from a secret's name. Returns false if the name is NULL or not one of storaged's. */
bool secret_name_get_storage(const char *name, char ret[static STORAGE_ID_MAX]);
bool secret_name_is_of(const char *name, const char *storage);
