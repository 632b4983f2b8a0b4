/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "multipath/settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/message.h"
#include "base/str.h"
#include "multipath/conf.h"

#define CLUSTER_MARK " # from multipath-storaged.cfg"

typedef struct SettingsReader {
        Settings *settings;
        char wwid[256]; /* the WWID of the section that is being read */
        struct storaged_error *err;
} SettingsReader;

void settings_deinit(Settings *s)
{
        free(s->items);
        *s = (Settings) { 0 };
}

const Setting *settings_find(const Settings *s, const char *wwid, const char *key)
{
        for (size_t i = 0; i < s->n; i++)
                if (str_eq(s->items[i].wwid, wwid) && str_eq(s->items[i].key, key))
                        return &s->items[i];
        return NULL;
}

int settings_set(Settings *s, const char *wwid, const char *key, const char *value, bool is_from_cluster)
{
        Setting *setting = (Setting *) settings_find(s, wwid, key);

        if (!setting) {
                Setting *more = reallocarray(s->items, s->n + 1, sizeof(*more));

                if (!more)
                        return -ENOMEM;
                s->items = more;
                setting = &s->items[s->n++];
        }
        (void) snprintf(setting->wwid, sizeof(setting->wwid), "%s", wwid);
        (void) snprintf(setting->key, sizeof(setting->key), "%s", key);
        (void) snprintf(setting->value, sizeof(setting->value), "%s", value);
        setting->is_from_cluster = is_from_cluster;
        return 0;
}

static bool is_keyword(const char *key)
{
        return key[strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';
}

static int read_setting(void *userdata, const char *section, const char *key, const char *value)
{
        SettingsReader *r = userdata;
        bool is_default = str_eq(section, "defaults"), is_of_lun = str_eq(section, "multipaths/multipath");

        if (is_of_lun && str_eq(key, "wwid") && !strchr(value, '"')) {
                (void) snprintf(r->wwid, sizeof(r->wwid), "%s", value);
                return 0;
        }
        const bool is_in_known_section = is_default || (is_of_lun && r->wwid[0]);
        if (!is_in_known_section || !is_keyword(key) || strchr(value, '"'))
                return error_set(r->err, -EINVAL, MSG(CANNOT_SET, "'%.40s' can't be set %s"), key, "there");
        return settings_set(r->settings, is_default ? "" : r->wwid, key, value, false);
}

static void end_section(void *userdata)
{
        ((SettingsReader *) userdata)->wwid[0] = '\0';
}

int settings_read(Settings *s, const char *text, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf unmarked = STRBUF_INIT;
        SettingsReader reader = { .settings = s, .err = err };

        while (text && *text) {
                size_t n = strcspn(text, "\n");

                if (!memmem(text, n, CLUSTER_MARK, strlen(CLUSTER_MARK)))
                        strbuf_add(&unmarked, text, n);
                strbuf_addc(&unmarked, '\n');
                text += n + (text[n] == '\n');
        }
        if (strbuf_error(&unmarked) < 0)
                return -ENOMEM;
        if (unmarked.len == 0)
                return 0;
        return conf_read_sections(unmarked.data, unmarked.len, read_setting, end_section, &reader, err);
}

static void render_section(const Settings *s, const char *wwid, StrBuf *to)
{
        for (const Setting *one = s->items; one < s->items + s->n; one++)
                if (str_eq(one->wwid, wwid))
                        strbuf_addf(to, "%*s%s \"%s\"%s\n", wwid[0] ? 16 : 8, "", one->key, one->value,
                                    one->is_from_cluster ? CLUSTER_MARK : "");
}

static bool is_first_of_lun(const Settings *s, size_t index)
{
        for (size_t i = 0; i < index; i++)
                if (str_eq(s->items[i].wwid, s->items[index].wwid))
                        return false;
        return s->items[index].wwid[0] != '\0';
}

char *settings_render(const Settings *s)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        strbuf_adds(&b, "# The settings that storaged had made before Proxmox VE took over multipath.\n"
                        "# You may change or delete them; see storaged-multipath(7).\n"
                        "defaults {\n");
        if (s->n > 0)
                render_section(s, "", &b);
        strbuf_adds(&b, "}\nmultipaths {\n");
        for (size_t i = 0; i < s->n; i++) {
                if (!is_first_of_lun(s, i))
                        continue;
                strbuf_addf(&b, "        multipath {\n                wwid \"%s\"\n", s->items[i].wwid);
                render_section(s, s->items[i].wwid, &b);
                strbuf_adds(&b, "        }\n");
        }
        strbuf_adds(&b, "}\n");
        return strbuf_take(&b);
}
