/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Carries out the actions of the manager's decisions. */
#include "modules/ha/view.h"

/* Does not wait. An action that is already under way for that node is not begun again. */
void ha_action_begin(Core *c, const HaView *v, const HaAction *a);
