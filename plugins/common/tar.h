/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A container's directory as a tar+size stream. */
#include <storaged/plugin.h>

/* Announces s->bytes. */
int tar_send(const struct storaged_host *host, struct storaged_stream *s, const char *dir, STORAGED_ERR);
/* After the host's stream_open. */
int tar_receive(const struct storaged_host *host, struct storaged_stream *s, const char *dir, STORAGED_ERR);
