/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks whether a guest of another node can run on this node. */
#include "helpers/guest/libvirt/domain.h"

/* Describes a guest on its current node: {"xml"}, and for an active guest also "memory" in bytes and "cpu" as XML. */
int fit_describe(virDomain *domain, json_object **ret, struct storaged_error *err);
/*
 * Checks on the target node whether the guest can run there. args["needs"] is the answer of fit_describe(), and
 * args["definition"] is what the target will define. Also stores the secrets of RBD storages. Returns QEMU's "uid" and
 * "gid", and the version of "libvirt".
 */
int fit_check(virConnect *connection, json_object *args, json_object **ret, struct storaged_error *err);
/* Adds the "uid" and "gid" of QEMU's user to `o`, if libvirt reports them. */
int fit_add_qemu_user(virConnect *connection, json_object *o, struct storaged_error *err);
/*
 * Whether args["xml"] would boot here. It does not touch the directories in args["inactive"]. The answer is that of
 * definition_check_once().
 */
int fit_check_definition(virConnect *connection, const char *root, json_object *args, json_object **ret,
                         struct storaged_error *err);
