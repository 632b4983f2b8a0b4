/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cli/overview.h"

#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/vec.h"

#define TASK_COLUMN 20

static const char *const subject_names[] = {
        [SUBJECT_STORAGES] = "Storages",     [SUBJECT_GUESTS] = "Guests",   [SUBJECT_VOLUMES] = "Volumes",
        [SUBJECT_COPIES] = "Copies",         [SUBJECT_MOVING] = "Moving",   [SUBJECT_BACKUPS] = "Backups",
        [SUBJECT_ACTIVATION] = "Activation", [SUBJECT_NODES] = "Nodes",     [SUBJECT_USERS] = "Users",
        [SUBJECT_MONITORING] = "Monitoring", [SUBJECT_GENERAL] = "General", [SUBJECT_INTERNAL] = "Internal",
};

static int first_word_length(const Verb *v)
{
        return (int) strcspn(v->name, " ");
}

enum subject overview_find_subject(const char *word)
{
        for (enum subject s = SUBJECT_NONE + 1; *word && s < ELEMENTSOF(subject_names); s++)
                if (strncasecmp(subject_names[s], word, strlen(word)) == 0)
                        return s;
        return SUBJECT_NONE;
}

enum subject overview_get_subject(const Verb *v)
{
        AUTO(freep) char *word = xstrndup(v->name, (size_t) first_word_length(v));

        VERB_EACH (other)
                if (other->subject && (str_eq(other->name, word) || verb_is_in_group(other->name, word)))
                        return other->subject;
        return SUBJECT_NONE;
}

static void print_subject_line(FILE *f, enum subject subject)
{
        const char *separator = "";

        (void) fprintf(f, "%-*s", OVERVIEW_COLUMN, subject_names[subject]);
        VERB_EACH (v) {
                if (v->subject != subject)
                        continue;
                (void) fprintf(f, "%s%.*s", separator, first_word_length(v), v->name);
                separator = ", ";
        }
        (void) fputc('\n', f);
}

const EverydayTask everyday_tasks[] = {
        { "Find a storage", "scan nfs, scan iscsi, lun list" },
        { "Manage storages", "add, status, set, remove" },
        { "Manage volumes", "list, alloc, resize, free, upload" },
        { "Move disks", "move, drain" },
        { "Prepare failovers", "fencing prepare, ha enable" },
        { "Find a problem", "doctor, cluster status, top, task list, report" },
        { "Handle a lost node", "fence, unfence, holders" },
        { "With libvirt, without Proxmox VE:" },
        { "Build a cluster", "cluster create, cluster join" },
        { "Run guests", "guest list, guest start, guest shutdown, guest migrate" },
        { "Give guests disks", "guest disk add, guest disk resize, guest disk remove" },
        { "Take snapshots", "guest snapshot add, guest snapshot rollback" },
        { "Back up guests", "guest backup, guest restore, backup-job add" },
        { "Protect guests", "ha add, ha plan, ha status" },
        { 0 },
};

void overview_print_everyday(FILE *f)
{
        for (const EverydayTask *task = everyday_tasks; task->title; task++)
                if (task->commands)
                        (void) fprintf(f, "%-*s%s\n", TASK_COLUMN, task->title, task->commands);
                else
                        (void) fprintf(f, "\n%s\n", task->title);
        (void) fprintf(f,
                       "\n`%s help NAME` explains a command, noun, subject or code.\n"
                       "`%s help --verbose` lists all commands, and explains them.\n",
                       verb_program(), verb_program());
}

void overview_print_pvesm(FILE *f)
{
        for (enum subject s = SUBJECT_NONE + 1; s < ELEMENTSOF(subject_names); s++)
                if (s != SUBJECT_INTERNAL)
                        print_subject_line(f, s);
        VERB_EACH (v) {
                AUTO(freep) char *label = NULL;

                if (!v->group_text)
                        continue;
                label = xasprintf("%.*s ...", first_word_length(v), v->name);
                (void) fprintf(f, "%-*s%s\n", OVERVIEW_COLUMN, label, v->group_text);
        }
        (void) fprintf(f, "\nNouns take list, show, add, set and remove, as in `%s snapshot list`.\n", verb_program());
}

/* Returns the name that Proxmox VE's pveum has for a command. That is its last alias of several words, if any. */
static const char *get_pveum_name(const Verb *v)
{
        const char *name = v->name;

        ALIAS_EACH(a)
        {
                if (str_eq(a->target, v->name) && strchr(a->name, ' '))
                        name = a->name;
        }
        return name;
}

/* Returns the words before the command's action, or "" if it is a single word. The caller frees the result. */
static char *copy_pveum_noun(const Verb *v)
{
        const char *name = get_pveum_name(v), *space = strrchr(name, ' ');

        return xstrndup(name, space ? (size_t) (space - name) : 0);
}

static void print_pveum_line(FILE *f, const char *label, const char *noun)
{
        const char *separator = "";

        (void) fprintf(f, "%-*s", OVERVIEW_COLUMN, label);
        VERB_EACH (v) {
                AUTO(freep) char *its_noun = copy_pveum_noun(v);

                if (!str_eq(its_noun, noun))
                        continue;
                (void) fprintf(f, "%s%s", separator, get_pveum_name(v) + (*noun ? strlen(noun) + 1 : 0));
                separator = ", ";
        }
        (void) fputc('\n', f);
}

void overview_print_pveum(FILE *f)
{
        AUTO(strlist_deinit) StrList printed = STRLIST_INIT;

        VERB_EACH (v) {
                AUTO(freep) char *noun = copy_pveum_noun(v);

                if (!*noun || strlist_has(&printed, noun))
                        continue;
                print_pveum_line(f, noun, noun);
                strlist_append(&printed, noun);
        }
        print_pveum_line(f, "Others", "");
        (void) fputs("\n`pveum help NAME` explains a command or lists a group.\n"
                     "The words of pvesm work, too: set for modify, remove for delete.\n",
                     f);
}
