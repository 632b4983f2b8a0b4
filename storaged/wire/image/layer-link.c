/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/image/layer-link.h"

#define PATH_ENDS "'\"\n" /* a path in XML ends at its quote */

/* The parts of a link that its plain path consists of. They point into the link, and are not terminated. */
typedef struct LinkParts {
        const char *group, *volume, *end;
        size_t n_group, n_volume;
        bool is_template;
} LinkParts;

/* A link of 0.6.0, which a running guest may still have open, has no "/NAME". */
static bool split_link(const char *link, LinkParts *ret)
{
        const char *group = str_skip(link, LAYER_LINKS "/");

        if (!group)
                return false;
        const size_t n_group = strcspn(group, "@/" PATH_ENDS);
        if (n_group == 0 || group[n_group] != '@')
                return false;
        const char *volume = group + n_group + 1;
        const size_t n_volume = strcspn(volume, "@/" PATH_ENDS);
        if (n_volume == 0 || volume[n_volume] != '@')
                return false;

        const char *after_set = volume + strcspn(volume, "/" PATH_ENDS);
        *ret = (LinkParts) { group, volume, volume + strcspn(volume, PATH_ENDS), n_group, n_volume };
        if (str_skip(after_set, "/base-")) {
                ret->is_template = true;
                ret->volume = after_set + 1;
                ret->n_volume = (size_t) (ret->end - ret->volume);
        }
        return true;
}

bool layer_is_link(const char *path)
{
        LinkParts parts;

        return split_link(layer_skip_detour(path), &parts) && !parts.is_template;
}

static char *move_bytes(char *to, const char *from, size_t n)
{
        memmove(to, from, n);
        return to + n;
}

/* Writes the link's plain path, and returns its end. `to` must not lie behind the link. */
static char *write_path(char *to, const LinkParts *parts)
{
        to = move_bytes(to, "/dev/", strlen("/dev/"));
        to = move_bytes(to, parts->group, parts->n_group);
        to = move_bytes(to, "/", 1);
        return move_bytes(to, parts->volume, parts->n_volume);
}

void layer_link_to_path(char *path)
{
        LinkParts parts;

        if (split_link(layer_skip_detour(path), &parts))
                *write_path(path, &parts) = '\0';
}

static size_t get_indentation(const char *line)
{
        return strspn(line, " ");
}

static const char *get_next_line(const char *line)
{
        line = strchrnul(line, '\n');
        return *line ? line + 1 : line;
}

/* Returns the line after the element that begins in this line. */
static const char *skip_element(const char *line)
{
        const size_t indentation = get_indentation(line);

        line = get_next_line(line);
        while (get_indentation(line) > indentation)
                line = get_next_line(line);
        if (get_indentation(line) == indentation && str_skip(line + indentation, "</"))
                return get_next_line(line);
        return line;
}

/* Returns the link in a line that is a <source>, or NULL. */
static const char *find_link(const char *line, LinkParts *ret)
{
        const char *quote = str_skip(line + get_indentation(line), "<source dev=");

        if (!quote || !*quote || *quote == '\n')
                return NULL;
        return split_link(layer_skip_detour(quote + 1), ret) ? quote + 1 : NULL;
}

void layer_links_to_paths(char *xml)
{
        size_t link_indentation = 0; /* that of the last link's <source>; 0 after the end of its parent element */
        const char *line = xml;
        char *to = xml;

        while (*line) {
                const size_t indentation = get_indentation(line);
                const char *next = get_next_line(line);
                LinkParts parts;

                if (indentation < link_indentation)
                        link_indentation = 0;
                if (link_indentation > 0 && str_skip(line + indentation, "<backingStore")) {
                        line = skip_element(line);
                        continue;
                }
                const char *link = find_link(line, &parts);
                if (link) {
                        to = write_path(move_bytes(to, line, (size_t) (link - line)), &parts);
                        line = parts.end;
                        link_indentation = indentation;
                }
                to = move_bytes(to, line, (size_t) (next - line));
                line = next;
        }
        *to = '\0';
}
