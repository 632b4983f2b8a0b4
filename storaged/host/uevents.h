/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Receives the kernel's device events on the event loop. Does not open or query any device. */
#include <stdbool.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

#include "wire/protocol/uevent.h"

typedef struct Uevents Uevents;

/* `event` is NULL if events were lost: anything may have changed. */
typedef void (*uevent_fn)(void *userdata, const Uevent *event);

int uevents_new(Uevents **ret, sd_event *event, uevent_fn fn, void *userdata, struct storaged_error *err);
Uevents *uevents_free(Uevents *u);
DEFINE_CLEANUP(Uevents *, uevents_free)

/* Whether sysfs shows that the event's device is a logical volume of LVM. False if the device is gone. */
bool uevent_is_of_logical_volume(const Uevent *e);
