/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of a search through multipath.conf. A section's keywords may come in any order, so each section is
 * evaluated at its end.
 */
#include "multipath/queueing.h"

#include <regex.h>
#include <stdlib.h>

#include "base/str.h"
#include "multipath/conf.h"

typedef struct Search {
        const char *wwid, *vendor, *product;
        bool has_retry, is_for_others; /* these describe the section that is being read */
        long retry;
        bool is_set;
        long last_retry;
} Search;

static bool rules_out(const char *pattern, const char *text)
{
        regex_t compiled;
        int r;

        if (!*text || regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) != 0)
                return false;
        r = regexec(&compiled, text, 0, NULL, 0);
        regfree(&compiled);
        return r == REG_NOMATCH;
}

static int on_keyword(void *userdata, const char *section, const char *key, const char *value)
{
        Search *s = userdata;

        if (str_eq(key, "no_path_retry") && !str_eq(section, "defaults")) {
                s->has_retry = true;
                s->retry = strtol(value, NULL, 10);
        }
        s->is_for_others |= (str_eq(key, "wwid") && !str_eq(value, s->wwid)) ||
                            (str_eq(key, "vendor") && rules_out(value, s->vendor)) ||
                            (str_eq(key, "product") && rules_out(value, s->product));
        return 0;
}

static void on_end(void *userdata)
{
        Search *s = userdata;

        if (s->has_retry && !s->is_for_others) {
                s->is_set = true;
                s->last_retry = s->retry;
        }
        s->has_retry = s->is_for_others = false;
}

static Search search(const char *conf, const char *wwid, const char *vendor, const char *product)
{
        Search s = { wwid, vendor, product };

        if (conf)
                (void) conf_read_sections(conf, strlen(conf), on_keyword, on_end, &s, NULL);
        on_end(&s); /* multipath accepts a section that is not closed */
        return s;
}

bool queueing_is_set(const char *conf, const char *wwid, const char *vendor, const char *product)
{
        return search(conf, wwid, vendor, product).is_set;
}

long queueing_get_of_array(const char *conf, const char *vendor, const char *product)
{
        return search(conf, "", vendor, product).last_retry;
}
