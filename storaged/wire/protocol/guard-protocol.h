/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What storaged and storaged-guard exchange, in GUARD_DIRECTORY below the root. A call is one connection with one frame
 * each way (frame.h). The guard publishes its state in a file, from which it also continues after a restart. The two
 * programs may be of different releases, so members are only ever added.
 */
#include "wire/domain-xml.h"

#define GUARD_DIRECTORY "/run/storaged-guard"
#define GUARD_SOCKET GUARD_DIRECTORY "/socket"
#define GUARD_STATE GUARD_DIRECTORY "/state.json"
#define GUARD_QUORUM_CHECK GUARD_DIRECTORY "/pulse" /* HaGuard.quorum_check_usec */
#define GUARD_NOTE "disks-%s.json"                  /* in that directory, for each UUID */
#define GUARD_CURRENT ".current"                    /* after the name of a note: its sender has not been seen to end */
#define GUARD_STATE_SIZE_MAX (16u << 20)

/* A guest is a process, or a whole control group. */
typedef struct GuardGuest {
        char *id;
        int pid;            /* 0: none */
        uint64_t started;   /* of that process, as in /proc/PID/stat; the guard fills it in */
        char *cgroup;       /* as systemd names it, "/system.slice/web.service"; or NULL */
        bool is_starting;   /* it was admitted, and has not been named since */
        char *suspended;    /* the UUID of a domain that storaged has paused ahead of a freeze, and has to resume */
        uint64_t disks;     /* a hash of those in its last note; 0: it has had none */
        uint64_t held_usec; /* since when it is frozen until that note has arrived; or 0 */
} GuardGuest;

/* A guard tells all guards where a domain writes, whenever that changes. Each keeps the last note. */
typedef struct GuardNote {
        DomainDisks domain;
        uint64_t status_ns; /* the time of the status file that it was read from; 0: there is no note */
        uint64_t held_usec; /* the guest's, by which the sender recognizes it */
} GuardNote;

typedef struct GuardState {
        bool is_in_charge;  /* of the watchdog, armed or not: storaged leaves the device alone */
        char *device;       /* below the root */
        unsigned timeout_s; /* as the driver has set it; 0: disarmed */
        uint64_t majority;  /* the votes that a pulse needs; 0: any quorum will do */
        bool is_paused, is_condemned, can_be_fenced;
        VEC(GuardGuest) guests;
} GuardState;

enum guard_op {
        GUARD_OP_NONE,
        GUARD_OP_PING,
        GUARD_OP_ARM, /* may carry the open watchdog */
        GUARD_OP_RETIRE,
        GUARD_OP_SET_FENCEABLE,
        GUARD_OP_RESUME,
        GUARD_OP_CONDEMN,
        GUARD_OP_ADMIT,
        GUARD_OP_NAME,
        GUARD_OP_FORGET,
        GUARD_OP_SET_MAJORITY,
        GUARD_OP_MAX,
};

typedef struct GuardRequest {
        enum guard_op op;
        char *device;
        unsigned timeout_s;
        bool can_be_fenced;
        uint64_t asked_usec, majority;
        GuardGuest guest;
} GuardRequest;

extern const JsonField guard_guest_fields[], guard_state_fields[], guard_request_fields[], guard_note_fields[];

void guard_state_deinit(GuardState *s);
void guard_request_deinit(GuardRequest *q);
/* Without a file, *ret is the state after a boot. It reads from memory, and so does not block. */
int guard_state_read(const char *root, GuardState *ret, struct storaged_error *err);
void guard_note_deinit(GuardNote *n);
/* Likewise. Fills a zeroed note, and leaves it so if there is none. */
int guard_note_read(const char *root, const char *uuid, GuardNote *ret, struct storaged_error *err);
/* Receives a message of one packet. -ECONNRESET: the other side has closed; -EAGAIN; -EPROTO. *ret_fd may be -EBADF. */
int guard_receive(int socket, uint8_t *ret_type, json_object **ret, int *ret_fd);
/* The listening or connected socket, which does not block; or -errno. */
int guard_socket_open(const char *root, bool is_server);
