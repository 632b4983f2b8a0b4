/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Parses the configuration of high availability, in the files of Proxmox VE 8 and 9: ha/resources.cfg, ha/groups.cfg,
 * ha/rules.cfg, and the option `ha` of datacenter.cfg. Each section is checked by itself;
 * modules/ha-state/rules/policy.h checks how the sections fit together. Pure; fuzzed.
 */
#include "base/ignored.h"
#include "base/str.h"
#include "wire/config/section.h"

#define HA_TRIES_MAX 1000u    /* the highest max_restart and max_relocate */
#define HA_PRIORITY_MAX 1000u /* the highest priority of a node in a group or rule */

enum ha_file {
        HA_FILE_RESOURCES,
        HA_FILE_GROUPS,
        HA_FILE_RULES,
        HA_FILE_MAX,
};

enum ha_type {
        HA_TYPE_VM,   /* a libvirt domain */
        HA_TYPE_UNIT, /* a systemd unit */
        HA_TYPE_GROUP,
        HA_TYPE_NODE_AFFINITY,
        HA_TYPE_RESOURCE_AFFINITY,
        HA_TYPE_MAX,
};

enum ha_request {
        HA_REQUEST_STARTED,
        HA_REQUEST_STOPPED,
        HA_REQUEST_DISABLED, /* stopped, and moved only by a command */
        HA_REQUEST_IGNORED,
        HA_REQUEST_MAX,
};

enum ha_shutdown_policy {
        /* At a reboot, the node's resources stay assigned to it (freeze). At any other shutdown, they fail over. */
        HA_POLICY_CONDITIONAL,
        HA_POLICY_FREEZE,
        HA_POLICY_FAILOVER,
        HA_POLICY_MIGRATE,
        HA_POLICY_MAX,
};

typedef struct HaRankedNode {
        char *name;
        unsigned priority; /* the highest wins */
} HaRankedNode;

/* A section of one of the files. Texts that are not set are NULL. */
typedef struct HaSection {
        enum ha_type type;
        char *id; /* a resource's id includes its type, as in vm:100 */
        char *comment;
        unsigned line;

        /* The members of a resource. */
        enum ha_request request;
        bool is_mistyped; /* the section has a mistake, so the resource's requested state is `ignored` */
        char *group, *domain;
        StrList volumes;
        unsigned max_restart, max_relocate;

        /* The members of a group or rule. */
        VEC(HaRankedNode) nodes;
        StrList resources; /* sorted */
        bool is_strict;    /* `strict` of a rule, or `restricted` of a group */
        bool is_negative, is_disabled;

        bool has_failback; /* used by resources and groups */
} HaSection;

typedef VEC(HaSection) HaSections;

typedef struct HaConfig {
        HaSections files[HA_FILE_MAX]; /* resources and groups are sorted by id; rules keep their order */
        IgnoredLines ignored[HA_FILE_MAX];
} HaConfig;

extern const char *const ha_file_names[HA_FILE_MAX]; /* below the cluster directory */
extern const char *const ha_type_names[HA_TYPE_MAX];
extern const char *const ha_request_names[HA_REQUEST_MAX];

/* Frees a configuration. A configuration starts zeroed, which stands for three missing files. */
void ha_config_deinit(HaConfig *c);
/*
 * Parses one HA configuration file into `c`; call this only once for each file. Any text is accepted, and the lines
 * that have no effect are listed in c->ignored. Returns 0 or -ENOMEM.
 */
int ha_config_parse(HaConfig *c, enum ha_file file, const char *text, size_t len);
/*
 * Replaces the prefix "ct:" by "vm:" in a file of Proxmox VE's HA, because the parser does not know containers. No ids
 * collide, because containers and virtual machines share one range of ids.
 */
void ha_config_rename_containers(char *text);
/* The section with this id. Borrowed, or NULL. */
const HaSection *ha_config_find(const HaConfig *c, enum ha_file file, const char *id);

/* Checks a section before it is written. -EINVAL, with the key in err->param, if a part of it would be ignored. */
int ha_section_check(enum ha_file file, const Section *s, struct storaged_error *err);
/* Checks the id of a resource, and turns 100 into vm:100. The caller frees *ret. */
int ha_resource_id_parse(const char *text, char **ret, struct storaged_error *err);
/*
 * Returns the id for a resource as a user names it. The type defaults to vm. A name that libvirt allows, but that is no
 * valid id, always gives the same derived id. *ret_domain then points to that name in `text`, and is NULL otherwise.
 * The caller frees *ret. `ret_domain` may be NULL.
 */
int ha_resource_id_resolve(const char *text, char **ret, const char **ret_domain, struct storaged_error *err);
/*
 * Whether the key `domain` needs the name between slashes, which no name contains, because the name begins or ends with
 * a blank.
 */
static inline bool ha_domain_needs_quotes(const char *name)
{
        return name[0] == ' ' || str_ends_with(name, " ");
}
/* Reads the value of `ha` in datacenter.cfg; NULL is the default. Other options in it are skipped. 0 or -EINVAL. */
int ha_shutdown_policy_parse(const char *text, enum ha_shutdown_policy *ret);
