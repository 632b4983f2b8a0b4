/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * How pvesm offers the worker a regular file instead of a stream. The name of the stream's socket then has this suffix,
 * and a socket for packets listens under the name without it. Whoever does not know that, such as a worker of 0.2.0 or
 * a daemon that passes the request on, gets the stream.
 *
 * pvesm answers an empty frame with the file. If the frame brings a socket instead, it copies between the two.
 */
#define FILE_OFFER_SUFFIX ".or-file"
