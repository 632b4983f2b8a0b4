/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/manager/heartbeats.h"

#include <sys/socket.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "cluster/watch.h"
#include "wire/json-literal.h"

#define ECHO_USEC USEC_PER_SEC
#define PAUSE_USEC (10 * USEC_PER_MSEC)
#define PACKET_MAX 1024

/* Adds all pending heartbeats to `heard`. Fails if the connection is lost. */
static int receive(int fd, json_object *heard)
{
        for (;;) {
                char text[PACKET_MAX];
                ssize_t n = recv(fd, text, sizeof(text), MSG_DONTWAIT);
                AUTO_JSON *packet = NULL;

                if (n <= 0)
                        return n < 0 && errno == EAGAIN ? 0 : -ECONNRESET;
                if (json_parse(text, (size_t) n, &packet) >= 0 && json_get_string(packet, "node"))
                        json_set_or_null(heard, json_get_string(packet, "node"),
                                         json_object_get(json_get(packet, "beat")));
        }
}

bool job_heartbeats_exchange(Job *j, int *fd, json_object *heartbeat, json_object *heard)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        AUTO_JSON *packet = JSON_OBJECT(J_STRING("node", c->node));
        AUTO(freep) char *socket = NULL;
        uint64_t end_usec = now_usec() + ECHO_USEC;
        int r;

        json_set_or_null(packet, "beat", json_object_get(heartbeat));

        if (*fd < 0) {
                socket = xasprintf("%s" WATCH_SOCKET, c->paths.root);

                *fd = watch_connect(socket);
        }
        r = *fd < 0 ? *fd : (int) send(*fd, json_text(packet), strlen(json_text(packet)), MSG_DONTWAIT | MSG_NOSIGNAL);
        while (r >= 0 && now_usec() < end_usec) {
                r = job_sleep(j, PAUSE_USEC, &ignored);
                if (r == 0)
                        r = receive(*fd, heard);
                if (r >= 0 && json_get_uint(json_get(heard, c->node), "usec", 0) == json_get_uint(heartbeat, "usec", 0))
                        return true;
        }
        if (r < 0)
                closep(fd);
        return false;
}
