/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Creates and ends the kernel's iSCSI sessions, using open-iscsi. */
#include "common-san/target.h"

int login_begin(const Target *t, const Offer *o, STORAGED_ERR);
void login_update(const Target *t, const Session *s, const Offer *o);
int login_end(const Target *t, const Session *s, STORAGED_ERR);
/* Removes the storage's records from open-iscsi's database. */
void login_forget(const Target *t);
