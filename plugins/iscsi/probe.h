/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Discovers targets and tests logins over short libiscsi connections. Unlike iscsiadm, libiscsi stores nothing on the
 * node, and reports why a login was refused.
 */
#include "iscsi/send-targets.h"

int probe_discover(const Target *t, const Portal *p, Offers *ret, STORAGED_ERR);
int probe_login(const Target *t, const Offer *o, STORAGED_ERR);
