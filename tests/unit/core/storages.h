/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Storages for the tests that use play.h. The plugins of the types `dir` and `lvm` exist only in the schema. */
#include "tests/unit/core/play.h"

static void add_type(Schema *schema, const char *text)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *o = NULL;

        if (json_parse(text, strlen(text), &o) < 0 || schema_add_plugin(schema, "/p.so", o, &err) < 0) {
                (void) fprintf(stderr, "%s\n", err.text);
                abort();
        }
}

/* Defines the directory storages s1, s2, own (only on n2) and all (shared), and the LVM storage vg. */
static void prepare_storages(Core *c)
{
        static const char dir[] =
                "{\"abi\":1,\"name\":\"dir\",\"naming\":\"file\",\"sharing\":\"flag\","
                "\"contents\":[\"images\",\"iso\",\"backup\"],\"default-contents\":[\"images\"],"
                "\"formats\":[\"raw\",\"qcow2\"],\"default-format\":\"raw\",\"operations\":[\"stat\",\"export_stream\"]"
                ","
                "\"properties\":[{\"name\":\"path\",\"type\":\"standard\",\"required\":true},"
                "{\"name\":\"prune-backups\",\"type\":\"standard\"},{\"name\":\"shared\",\"type\":\"standard\"}],"
                "\"features\":[{\"format\":\"raw\",\"current\":[],\"snap\":[],\"exports\":[\"raw+size\"]},{\"format\":"
                "\"qcow2\",\"current\":[],\"snap\":[],"
                "\"exports\":[\"qcow2+size\",\"raw+size\"],\"exports-with-snapshots\":[\"qcow2+size\"]}]}";
        static const char lvm[] =
                "{\"abi\":1,\"name\":\"lvm\",\"naming\":\"lvm\",\"sharing\":\"flag\",\"contents\":[\"images\"],"
                "\"default-contents\":[\"images\"],\"formats\":[\"raw\"],\"default-format\":\"raw\","
                "\"operations\":[\"stat\",\"export_stream\"],"
                "\"properties\":[{\"name\":\"vgname\",\"type\":\"standard\",\"required\":true}],"
                "\"features\":[{\"format\":\"raw\",\"current\":[],\"snap\":[],\"exports\":[\"raw+size\"]}]}";
        static const char text[] = "dir: s1\n\tpath /s1\n\tcontent images,iso,backup\n\tprune-backups keep-last=1\n\n"
                                   "dir: s2\n\tpath /s2\n\tcontent images,iso,backup\n\n"
                                   "lvm: vg\n\tvgname vg\n\tcontent images\n\n"
                                   "dir: own\n\tpath /own\n\tcontent images\n\tnodes n2\n\n"
                                   "dir: all\n\tpath /all\n\tcontent images\n\tshared 1\n";

        add_type(c->schema, dir);
        add_type(c->schema, lvm);
        play_storages(c, text);
}
