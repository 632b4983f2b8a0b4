/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The suffix by which pvesm offers the worker a regular file instead of a stream. The name of the stream's socket then
 * ends in this suffix, and a packet socket listens under the same name without the suffix. A peer that does not know
 * this convention, such as a worker of 0.2.0 or a daemon that forwards the request, gets the stream. pvesm answers an
 * empty frame with the file. If the frame carries a socket instead, pvesm copies between the file and that socket.
 */
#define FILE_OFFER_SUFFIX ".or-file"
