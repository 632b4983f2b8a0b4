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
#define GUARD_QUORUM_CHECK GUARD_DIRECTORY "/pulse" /* the file with HaGuard.quorum_check_usec */
#define GUARD_NOTE "disks-%s.json"                  /* the note of a domain, by UUID, in GUARD_DIRECTORY */
/* This suffix on a note's file name means that the guard that sent the note is not known to have ended. */
#define GUARD_CURRENT ".current"
#define GUARD_STATE_SIZE_MAX (16u << 20)

/* A guest is a process, or a whole control group. */
typedef struct GuardGuest {
        char *id;
        int pid;            /* 0 if the guest has no process */
        uint64_t started;   /* the process's start time from /proc/PID/stat; the guard fills it in */
        char *cgroup;       /* as systemd names it, "/system.slice/web.service"; or NULL */
        bool is_starting;   /* the guest has had GUARD_OP_ADMIT, and no GUARD_OP_NAME since */
        char *suspended;    /* the UUID of a domain that storaged has paused ahead of a freeze, and has to resume */
        uint64_t disks;     /* a hash of the disks in the guest's last note, or 0 without a note */
        uint64_t held_usec; /* since when the guest is frozen to wait for its note's delivery, or 0 */
} GuardGuest;

/*
 * A note is the message by which a guard tells all guards which disks a domain writes to, whenever those disks change.
 * Each guard keeps the last note.
 */
typedef struct GuardNote {
        DomainDisks domain;
        uint64_t status_ns; /* the time of the status file that the note was read from, or 0 without a note */
        uint64_t held_usec; /* GuardGuest.held_usec, by which the sender recognizes its note */
} GuardNote;

typedef struct GuardState {
        bool is_in_charge;  /* the guard owns the watchdog, armed or not, and storaged leaves the device alone */
        char *device;       /* the watchdog's path below the root directory */
        unsigned timeout_s; /* the watchdog's timeout as the driver has set it, or 0 if disarmed */
        uint64_t majority;  /* the votes that a quorum check needs, or 0 if any quorum will do */
        bool is_paused, is_condemned, can_be_fenced;
        VEC(GuardGuest) guests;
} GuardState;

enum guard_op {
        GUARD_OP_NONE,
        GUARD_OP_PING,
        GUARD_OP_ARM, /* this request may pass the watchdog's open file descriptor */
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
/*
 * Reads the guard's state file, which is in memory and so can't block. Without a file, *ret is the state after a boot.
 */
int guard_state_read(const char *root, GuardState *ret, struct storaged_error *err);
void guard_note_deinit(GuardNote *n);
/* Reads a domain's note into a zeroed struct, without blocking. The struct stays zeroed if there is no note. */
int guard_note_read(const char *root, const char *uuid, GuardNote *ret, struct storaged_error *err);
/*
 * Receives a message of one packet. Fails with -EAGAIN, -EPROTO, or -ECONNRESET if the other side has closed. *ret_fd
 * may be -EBADF.
 */
int guard_receive(int socket, uint8_t *ret_type, json_object **ret, int *ret_fd);
/* Returns a non-blocking socket that listens or is connected to the guard, or -errno. */
int guard_socket_open(const char *root, bool is_server);
