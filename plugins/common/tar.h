/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Exports and imports a container's directory in the stream format tar+size. */
#include <storaged/plugin.h>

/* Sends the directory as a tar stream, and announces s->bytes as its size. */
int tar_send(const struct storaged_host *host, struct storaged_stream *s, const char *dir, STORAGED_ERR);
/* Unpacks the stream into the directory. Call the host's stream_open first. */
int tar_receive(const struct storaged_host *host, struct storaged_stream *s, const char *dir, STORAGED_ERR);
