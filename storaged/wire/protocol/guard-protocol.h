/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The protocol between storaged and storaged-guard, the daemon that holds the watchdog. Its files are in
 * GUARD_DIRECTORY below the root directory.
 *
 * A call is one connection, with one frame in each direction (frame.h). The guard publishes its state in a file, and
 * also restores its state from that file after a restart. The two programs may be of different releases, so JSON
 * members may be added, but never removed.
 */
#include "wire/domain-xml.h"

#define GUARD_DIRECTORY "/run/storaged-guard"
#define GUARD_SOCKET GUARD_DIRECTORY "/socket"
#define GUARD_STATE GUARD_DIRECTORY "/state.json"
#define GUARD_QUORUM_CHECK GUARD_DIRECTORY "/pulse" /* the file with HaGuard.quorum_check_usec */
/* The file in GUARD_DIRECTORY that lists the disks which a libvirt domain writes to (GuardNote). %s is its UUID. */
#define GUARD_NOTE "disks-%s.json"
/*
 * The suffix of a flag file beside a GUARD_NOTE file. The flag means that the guard which sent that list of disks is
 * not known to have ended.
 */
#define GUARD_CURRENT ".current"
#define GUARD_STATE_SIZE_MAX (16u << 20)

/* A guest that the guard supervises: either one process, or a whole control group. */
typedef struct GuardGuest {
        char *id;
        int pid;          /* 0 if the guest has no process */
        uint64_t started; /* the process's start time from /proc/PID/stat; the guard fills it in */
        char *cgroup;     /* as systemd names it, "/system.slice/web.service"; or NULL */
        bool is_starting; /* the guard got GUARD_OP_ADMIT for the guest's start, but no GUARD_OP_NAME since */
        /*
         * The UUID of a libvirt domain that storaged has paused before the guard froze it, and that storaged has to
         * resume.
         */
        char *suspended;
        /* A hash of the guest's disks as last announced to all guards (GuardNote), or 0 if none were announced. */
        uint64_t disks;
        /*
         * Since when the guest has been frozen while its new list of disks (GuardNote) is delivered to all guards, or
         * 0.
         */
        uint64_t held_usec;
} GuardGuest;

/*
 * A note is the message by which a guard tells all guards which disks a domain writes to, whenever those disks change.
 * Each guard keeps the last note.
 */
typedef struct GuardNote {
        DomainDisks domain;
        /* The time of libvirt's status file from which the disks were read, or 0 if there is no GuardNote. */
        uint64_t status_ns;
        uint64_t held_usec; /* GuardGuest.held_usec, by which the sender recognizes its note */
} GuardNote;

typedef struct GuardState {
        bool is_in_charge;  /* the guard owns the watchdog, armed or not, and storaged leaves the device alone */
        char *device;       /* the watchdog's path below the root directory */
        unsigned timeout_s; /* the watchdog's timeout as the driver has set it, or 0 if disarmed */
        /* The votes that the guard requires when it checks the quorum, or 0 if any quorum of Corosync is enough. */
        uint64_t majority;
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
/*
 * Reads the last announced list of the disks that a domain writes to, without blocking. *ret must be zeroed, and stays
 * zeroed if there is no such list.
 */
int guard_note_read(const char *root, const char *uuid, GuardNote *ret, struct storaged_error *err);
/*
 * Receives a message of one packet. Fails with -EAGAIN, -EPROTO, or -ECONNRESET if the other side has closed. *ret_fd
 * may be -EBADF.
 */
int guard_receive(int socket, uint8_t *ret_type, json_object **ret, int *ret_fd);
/* Returns a non-blocking socket that listens or is connected to the guard, or -errno. */
int guard_socket_open(const char *root, bool is_server);
