/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This node's settings for open-iscsi, and a storage's CHAP accounts. */
#include "common-san/target.h"

#define INITIATOR_FILE "/etc/iscsi/initiatorname.iscsi"
#define ISCSID_FILE "/etc/iscsi/iscsid.conf"
#define CHAP_MAX 256

enum chap_part { CHAP_USER, CHAP_PASSWORD, CHAP_MUTUAL_USER, CHAP_MUTUAL_PASSWORD, N_CHAP_PARTS };
enum chap_use { CHAP_SESSION, CHAP_DISCOVERY };

typedef struct Chap {
        char parts[N_CHAP_PARTS][CHAP_MAX]; /* a part is "" if it is not set */
} Chap;

/* The names of the CHAP parts in open-iscsi and in sysfs. */
extern const char *const chap_keys[N_CHAP_PARTS];

/*
 * Finds the value of the last line KEY = VALUE. Returns false if there is none, or it does not fit. This parser does no
 * I/O, and is fuzzed.
 */
bool settings_find(const char *text, const char *key, char *ret, size_t size);
/* Reads a configuration file of open-iscsi. *ret is NULL if the file does not exist. */
int settings_read(const struct storaged_host *host, const char *file, char **ret, STORAGED_ERR);
int settings_get_initiator(const struct storaged_host *host, char ret[static TARGET_NAME_MAX], STORAGED_ERR);
/* Reads the storage's CHAP accounts, or else the accounts in iscsid.conf. */
int settings_get_chap(const Target *t, enum chap_use use, Chap *ret, STORAGED_ERR);
