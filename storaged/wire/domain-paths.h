/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include <storaged/error.h>

#include "wire/json.h"

/*
 * Points the disks [{"slot", "from", "to"}] of a domain's XML, as libvirt prints it, to other paths. One's new path may
 * be another's old one. -EXDEV: one of them is missing; the others are replaced all the same.
 */
int domain_xml_replace_paths(char **xml, json_object *disks, struct storaged_error *err);
