/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The keywords of a section may come in any order, so it is judged at its end. */
#include "multipath/queueing.h"

#include <regex.h>

#include "base/str.h"
#include "multipath/conf.h"

typedef struct Search {
        const char *wwid, *vendor, *product;
        bool has_retry, is_for_others; /* the present section */
        bool is_set;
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

        s->has_retry |= str_eq(key, "no_path_retry") && !str_eq(section, "defaults");
        s->is_for_others |= (str_eq(key, "wwid") && !str_eq(value, s->wwid)) ||
                            (str_eq(key, "vendor") && rules_out(value, s->vendor)) ||
                            (str_eq(key, "product") && rules_out(value, s->product));
        return 0;
}

static void on_end(void *userdata)
{
        Search *s = userdata;

        s->is_set |= s->has_retry && !s->is_for_others;
        s->has_retry = s->is_for_others = false;
}

bool queueing_is_set(const char *conf, const char *wwid, const char *vendor, const char *product)
{
        Search s = { wwid, vendor, product };

        if (conf)
                (void) conf_read_sections(conf, strlen(conf), on_keyword, on_end, &s, NULL);
        on_end(&s); /* multipath accepts a section that is not closed */
        return s.is_set;
}
