/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Carries out the actions of the manager's decisions. */
#include "modules/ha/manager/view.h"

/* Begins an action without waiting, unless the same action is already under way for the node. */
void ha_action_begin(Core *c, const HaView *v, const HaAction *a);
