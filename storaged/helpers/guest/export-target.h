/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "wire/json.h"

/*
 * Tells what the file or device args["file"] belongs to: {"volume"?, "is-source"}. It is the source if it holds data of
 * the volume args["volume"]. For args["places"], see place.h.
 */
int export_target_describe(json_object *args, json_object **ret);
