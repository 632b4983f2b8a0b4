/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the aliases of commands. Every abbreviation that the previous release accepted must keep working;
 * tests/data/old-commands.txt lists them all. The rule for new names is in docs/dev/develop.md.
 */
#include "cli/verbs.h"

static const Alias storage_aliases[] = {
        /* Names of the form OBJECT VERB for commands whose main name is different. */
        { "storage list", "status", VERB_EXACT | VERB_LISTED },
        { "storage show", "show", VERB_EXACT | VERB_LISTED },
        { "storage add", "add", VERB_EXACT | VERB_LISTED },
        { "storage set", "set", VERB_EXACT | VERB_LISTED },
        { "storage remove", "remove", VERB_EXACT | VERB_LISTED },
        { "volume list", "list", VERB_EXACT | VERB_LISTED },
        { "volume show", "info", VERB_EXACT | VERB_LISTED },
        { "volume add", "alloc", VERB_EXACT | VERB_LISTED },
        { "volume remove", "free", VERB_EXACT | VERB_LISTED },
        { "vg list", "scan lvm", VERB_EXACT | VERB_LISTED },
        { "fencing add", "fence", VERB_EXACT | VERB_LISTED },
        { "fencing remove", "unfence", VERB_EXACT | VERB_LISTED },
        { "ha list", "ha config", VERB_EXACT },

        /*
         * Treat `fence list` as the listing command, so that a user who guesses this name does not fence a node. To
         * fence a node that is really called "list", use `fencing add list`.
         */
        { "fence list", "fencing list", VERB_EXACT },

        /* Command names that earlier versions of Proxmox VE used. */
        { "cifsscan", "scan cifs", VERB_EXACT },
        { "iscsiscan", "scan iscsi", VERB_EXACT },
        { "lvmscan", "scan lvm", VERB_EXACT },
        { "lvmthinscan", "scan lvmthin", VERB_EXACT },
        { "nfsscan", "scan nfs", VERB_EXACT },
        { "zfsscan", "scan zfs", VERB_EXACT },

        /* Released abbreviations, which would otherwise match newer commands. */
        { "u", "upload", VERB_EXACT },
        { "guest b", "guest backup", VERB_EXACT },
        { "guest disk", "guest disk-xml", VERB_EXACT },
        { "guest s add", "guest snapshot add", VERB_EXACT },
        { "guest s list", "guest snapshot list", VERB_EXACT },
        { "guest s remove", "guest snapshot remove", VERB_EXACT },
        { "guest s rollback", "guest snapshot rollback", VERB_EXACT },
        { "guest sh", "guest shutdown", VERB_EXACT },
        { "scan nv", "scan nvme", VERB_EXACT },
        { "scan nvm", "scan nvme", VERB_EXACT },
        { 0 },
};

/* The command names of Proxmox VE's pveum. */
static const Alias access_aliases[] = {
        { "user modify", "user set", VERB_EXACT },
        { "user delete", "user remove", VERB_EXACT },
        { "token modify", "token set", VERB_EXACT },
        { "token delete", "token remove", VERB_EXACT },
        { "group modify", "group set", VERB_EXACT },
        { "group delete", "group remove", VERB_EXACT },
        { "role modify", "role set", VERB_EXACT },
        { "role delete", "role remove", VERB_EXACT },
        { "pool modify", "pool set", VERB_EXACT },
        { "pool delete", "pool remove", VERB_EXACT },
        { "realm modify", "realm set", VERB_EXACT },
        { "realm delete", "realm remove", VERB_EXACT },
        { "acl modify", "acl add", VERB_EXACT },
        { "acl delete", "acl remove", VERB_EXACT },
        { "user tfa delete", "user tfa remove", VERB_EXACT },
        { "user token list", "token list", VERB_EXACT },
        { "user token show", "token show", VERB_EXACT },
        { "user token add", "token add", VERB_EXACT },
        { "user token set", "token set", VERB_EXACT },
        { "user token modify", "token set", VERB_EXACT },
        { "user token remove", "token remove", VERB_EXACT },
        { "user token delete", "token remove", VERB_EXACT },
        { "user token permissions", "token permissions", VERB_EXACT },
        { 0 },
};

static const Alias pveum_only_aliases[] = {
        { "useradd", "user add", VERB_EXACT },    { "usermod", "user set", VERB_EXACT },
        { "userdel", "user remove", VERB_EXACT }, { "groupadd", "group add", VERB_EXACT },
        { "groupmod", "group set", VERB_EXACT },  { "groupdel", "group remove", VERB_EXACT },
        { "roleadd", "role add", VERB_EXACT },    { "rolemod", "role set", VERB_EXACT },
        { "roledel", "role remove", VERB_EXACT }, { "aclmod", "acl add", VERB_EXACT },
        { "acldel", "acl remove", VERB_EXACT },   { 0 },
};

const CommandTable alias_commands[] = {
        { PROGRAM_PVESM, .aliases = storage_aliases },
        { PROGRAM_PVESM | PROGRAM_PVEUM, .aliases = access_aliases },
        { PROGRAM_PVEUM, .aliases = pveum_only_aliases },
        { 0 },
};
