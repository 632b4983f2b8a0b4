/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The descriptor of the routes that the core serves by itself, and of logins. */
#include "core/module.h"

extern const Module api_module;
