/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The names of the secrets in which libvirt keeps the keys of RBD storages: storaged-STORAGE@USER. Up to 0.4.0, all
 * users of a storage shared the name storaged-STORAGE.
 */
#include "wire/volname.h"

#define SECRET_NAME_PREFIX "storaged-"

/* `user` NULL: the shared name. The caller frees the result; NULL: out of memory. */
char *secret_name_make(const char *storage, const char *user);
/* False if the name, which may be NULL, is not one of ours. */
bool secret_name_get_storage(const char *name, char ret[static STORAGE_ID_MAX]);
bool secret_name_is_of(const char *name, const char *storage);
