/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of the manual page, as roff. The rest of the page is docs/man/storagectl.1.in. */
#include "cli/man.h"

#include "cli/verb.h"

/* Escapes backslashes and hyphens, and a first character that would make the line a request. */
static void add_roff(StrBuf *b, const char *s)
{
        if (*s == '.' || *s == '\'')
                strbuf_adds(b, "\\&");
        for (; *s; s++) {
                if (*s == '\\')
                        strbuf_adds(b, "\\e");
                else if (*s == '-')
                        strbuf_adds(b, "\\-");
                else if (*s == '\'')
                        strbuf_adds(b, "\\(aq");
                else
                        strbuf_addc(b, *s);
        }
}

static void add_param(StrBuf *b, const Param *p)
{
        strbuf_adds(b, ".RS\n.TP\n");
        strbuf_adds(b, p->flags & PARAM_POSITIONAL ? "\\fI" : "\\fB\\-\\-");
        add_roff(b, p->name);
        strbuf_adds(b, "\\fR");
        if (!(p->flags & PARAM_POSITIONAL)) {
                strbuf_adds(b, " <");
                add_roff(b, param_hint(p));
                strbuf_addc(b, '>');
        }
        strbuf_addc(b, '\n');
        add_roff(b, p->text);
        strbuf_adds(b, "\n.RE\n");
}

static void add_verb(StrBuf *b, const Verb *v)
{
        AUTO(freep) char *usage = verb_usage(v);

        strbuf_adds(b, ".SS ");
        add_roff(b, v->name);
        strbuf_adds(b, "\n.TP\n.B ");
        add_roff(b, usage ? usage : v->name);
        strbuf_addc(b, '\n');
        add_roff(b, v->text);
        ALIAS_EACH(a)
        if (alias_is_listed(a) && str_eq(a->target, v->name)) {
                strbuf_adds(b, "\nAlso: \\fB");
                add_roff(b, a->name);
                strbuf_adds(b, "\\fR.");
        }
        strbuf_addc(b, '\n');
        PARAM_EACH (p, v)
                if (p->text)
                        add_param(b, p);
}

int man_write(FILE *f)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        VERB_EACH (v)
                add_verb(&b, v);
        (void) fwrite(b.data ? b.data : "", 1, b.len, f);
        return strbuf_error(&b);
}
