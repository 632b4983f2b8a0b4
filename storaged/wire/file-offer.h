/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A suffix for the name of a stream's socket, by which pvesm offers the worker a regular file instead of the stream.
 *
 * pvesm then also listens on a packet socket that has the same name without the suffix. If the worker sends an empty
 * frame there, pvesm answers with the file. If the frame carries a socket instead, pvesm copies between the file and
 * that socket.
 *
 * A peer that does not know this convention simply uses the stream. An example is a daemon that forwards the
 * request.
 */
#define FILE_OFFER_SUFFIX ".or-file"
