/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the text formats of Prometheus and OpenMetrics. */
#include "api/metrics-page.h"

void metrics_begin_family(MetricsPage *p, const char *name, const char *help)
{
        bool is_counter = str_ends_with(name, "_total");
        int len = (int) (strlen(name) - (is_counter && p->is_openmetrics ? strlen("_total") : 0));

        p->family = name;
        strbuf_addf(p->text, "# HELP storaged_%.*s %s\n# TYPE storaged_%.*s %s\n", len, name, help, len, name,
                    is_counter ? "counter" : "gauge");
}

static void add_label(StrBuf *to, char separator, const char *name, const char *value)
{
        strbuf_addf(to, "%c%s=\"", separator, name);
        for (const char *c = value; *c; c++) {
                if (strchr("\\\"\n", *c))
                        strbuf_addc(to, '\\');
                strbuf_addc(to, (char) (*c == '\n' ? 'n' : *c));
        }
        strbuf_addc(to, '"');
}

void metrics_add_sample(MetricsPage *p, const char *const *labels, double value)
{
        strbuf_addf(p->text, "storaged_%s", p->family);
        add_label(p->text, '{', "node", p->core->node);
        for (; labels && *labels; labels += 2)
                add_label(p->text, ',', labels[0], labels[1]);
        strbuf_addf(p->text, "} %.15g\n", value);
}
