/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "multipath/recheck.h"

#include <ctype.h>

#include "wire/json-rows.h"
#include "wire/wwid.h"

/* Adds a keyword whose value is a regular expression for the text. Punctuation in it matches any character. */
static void add_pattern(StrBuf *section, const char *keyword, const char *text)
{
        strbuf_addf(section, "                %s \"^", keyword);
        for (const char *at = text; at && *at; at++)
                strbuf_addc(section, isalnum((unsigned char) *at) || strchr(" _-", *at) ? *at : '.');
        strbuf_adds(section, "$\"\n");
}

static void add_once(StrBuf *conf, const StrBuf *text)
{
        if (text->data && !strstr(conf->data ?: "", text->data))
                strbuf_adds(conf, text->data);
}

/* multipath has the option for arrays, but not for single LUNs. */
static void exempt(StrBuf *conf, json_object *lun)
{
        AUTO(strbuf_deinit) StrBuf comment = { 0 }, section = { 0 };

        strbuf_addf(&comment, "# multipathd can't recheck %s\n", json_get_string(lun, "wwid"));
        add_once(conf, &comment);
        strbuf_adds(&section, "devices {\n        device {\n");
        add_pattern(&section, "vendor", json_get_string(lun, "vendor"));
        add_pattern(&section, "product", json_get_string(lun, "product"));
        strbuf_adds(&section, "                recheck_wwid \"no\"\n        }\n}\n");
        add_once(conf, &section);
}

bool recheck_add_exemptions(StrBuf *conf, json_object *luns)
{
        const size_t len = conf->len;

        JSON_EACH (lun, luns)
                if (!wwid_can_be_rechecked(json_get_string(lun, "wwid") ?: ""))
                        exempt(conf, lun);
        return conf->len > len;
}
