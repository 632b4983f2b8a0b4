/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The settlers (core/volume/settle.h) of migrations of which one node is lost. The node that is left does the work. */
#include "core/volume/settle.h"

extern const Settler migration_settlers[];
