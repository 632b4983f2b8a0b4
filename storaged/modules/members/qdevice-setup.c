/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `pvecm qdevice setup`, which takes two requests. Between them, the caller gets the cluster's certificate
 * signed by the quorum device's server. The NSS certificate database is built on this node, and then copied to all
 * nodes. Its certificates have the nicknames that corosync-qdevice expects.
 */
#include <errno.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/qdevice.h"
#include "modules/members/runtime.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/protocol/join.h"

#define WORK "/var/lib/storaged/qdevice"
#define INPUT WORK "/input"
#define CERTUTIL_TIMEOUT_S 120
#define CONNECT_TIMEOUT_S 60

static int put_base64(Job *j, json_object *args, const char *param, const char *file, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf bytes = STRBUF_INIT;

        if (join_decode_base64(json_get_string(args, param) ?: "", &bytes) < 0)
                return error_set_param(err, -EINVAL, param, "invalid %s: use Base64", param);
        return job_member_write(j, file, bytes.data, bytes.len, 0600, NULL, err);
}

static int get_base64(Job *j, json_object *to, const char *key, const char *file, struct storaged_error *err)
{
        AUTO(freep) char *bytes = NULL, *text = NULL;
        size_t len = 0;

        TRY(job_member_read(j, file, &bytes, &len, err));
        text = join_encode_base64(bytes, len);
        if (!text)
                return error_oom(err);
        JSON_SET(to, J_STRING(key, text));
        return 0;
}

/* Runs certutil in the directory WORK. `words` has at most 7 items. */
static int certutil(Job *j, const char *const *words, struct storaged_error *err)
{
        AUTO(freep) char *dir = member_path(job_get_core(j), WORK);
        const char *argv[14] = { "env", "-C", dir, "certutil", "-d", "sql:." };

        for (size_t i = 0; words[i]; i++)
                argv[6 + i] = words[i];
        return dir ? job_run(j, argv, CERTUTIL_TIMEOUT_S, NULL, err) : error_oom(err);
}

static int check_cluster(Job *j, json_object *args, json_object **ret_conf, struct storaged_error *err)
{
        bool is_forced = member_get_flag(args, "force");
        json_object *node;

        TRY(job_conf_read(j, ret_conf, err));
        if (coroconf_get_device(*ret_conf) && !is_forced)
                return error_set(err, -EBUSY, "the cluster already has a quorum device: use --force to replace it");
        if (coroconf_count_nodes(*ret_conf) % 2 == 1 && !is_forced)
                return error_set(err, -EPERM,
                                 "with an odd number of nodes, no node may fail while the device is down: use --force "
                                 "to accept that");
        for (size_t i = 0; (node = coroconf_get_node(*ret_conf, i)); i++)
                if (coroconf_get_votes(node) != 1)
                        return error_set(
                                err, -EPERM,
                                "a quorum device needs one vote for each node: run pvesm cluster node set %s 1",
                                coroconf_get_name(node));
        TRY(conf_check_online(job_get_core(j), *ret_conf, err));
        return job_qdevice_control(j, "installed", err);
}

static int request(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *answer = json_empty_object();
        AUTO(freep) char *subject = NULL;
        uint8_t noise[64];
        TRY(check_cluster(j, args, &conf, err));
        const char *name = json_get_string(json_get(conf, "totem"), "cluster_name") ?: "";

        if (getentropy(noise, sizeof(noise)) < 0)
                return error_set(err, -EIO, MSG(CANNOT_MAKE_KEY, "can't make a key: %m"));
        subject = xasprintf("CN=%s", name);
        JSON_SET(answer, J_STRING("cluster", name));
        TRY(job_member_remove_dir(j, WORK, err));
        TRY(job_member_write(j, INPUT, noise, sizeof(noise), 0600, NULL, err));
        TRY(certutil(j, (const char *[]) { "-N", "--empty-password", NULL }, err));
        TRY(certutil(j, (const char *[]) { "-R", "-s", subject, "-z", "input", "-o", "request", NULL }, err));
        TRY(get_base64(j, answer, "request", WORK "/request", err));
        *ret = TAKE(answer);
        return 0;
}

const MemberCommand command_qdevice_request = { .is_change = true, .is_exclusive = true, .run = request };

static int store(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        TRY(put_base64(j, args, "certificates", QDEVICE_STORE "/cert9.db", err));
        return put_base64(j, args, "keys", QDEVICE_STORE "/key4.db", err);
}

const MemberCommand command_qdevice_store = { .is_change = true, .run = store };

static int complete_store(Job *j, json_object *args, json_object *files, struct storaged_error *err)
{
        if (!member_file_exists(job_get_core(j), WORK "/request"))
                return error_set(err, -ENOENT, "this node has made no certificate request: use pvecm qdevice setup");
        TRY(put_base64(j, args, "ca", INPUT, err));
        TRY(certutil(j, (const char *[]) { "-A", "-t", "CT,c,c", "-n", "QNet CA", "-i", "input", NULL }, err));
        TRY(put_base64(j, args, "certificate", INPUT, err));
        TRY(certutil(j, (const char *[]) { "-A", "-t", "u,u,u", "-n", "Cluster Cert", "-i", "input", NULL }, err));
        TRY(get_base64(j, files, "certificates", WORK "/cert9.db", err));
        return get_base64(j, files, "keys", WORK "/key4.db", err);
}

static json_object *make_section(const char *host, bool is_even)
{
        json_object *net = JSON_OBJECT(J_STRING("algorithm", is_even ? "ffsplit" : "lms"), J_STRING("host", host),
                                       J_STRING("tls", "on"));

        return JSON_OBJECT(J_STRING("model", "net"), J_IF(is_even, J_STRING("votes", "1")), J_VALUE("net", net));
}

static int check_connected(Job *j, void *unused, struct storaged_error *err)
{
        (void) unused;
        return job_qdevice_control(j, "connected", err);
}

/*
 * Enables the device, and removes it again unless it connects: a device that does not vote would only raise the quorum.
 */
static int enable(Job *j, json_object *device, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_qdevice_enable(j, device, &why) >= 0 &&
            job_retry(j, CONNECT_TIMEOUT_S, check_connected, NULL, &why) >= 0)
                return 0;
        job_log(j, "%s; removing the device", why.text);
        TRY(job_qdevice_disable(j, err));
        return error_quote(err, -EIO, &why, "the quorum device does not work and was removed: %s", why.text);
}

static int check_params(json_object *args, struct storaged_error *err)
{
        const char *address = json_get_string(args, "address");

        return coroconf_is_address(address) ? 0
                                            : error_set_param(err, -EINVAL, "address",
                                                              MSG(INVALID_ADDRESS, "invalid address '%s'"), address);
}

static int distribute_store(Job *j, json_object *files, struct storaged_error *err)
{
        const struct storaged_pair params[] = { { "certificates", json_get_string(files, "certificates") },
                                                { "keys", json_get_string(files, "keys") },
                                                { 0 } };

        return job_member_ask(j, NULL, "/corosync/qdevice-store", params, err);
}

static int set_up(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *device = NULL, *files = json_empty_object();
        int r = check_cluster(j, args, &conf, err);

        (void) ret;
        device = make_section(json_get_string(args, "address"), coroconf_count_nodes(conf) % 2 == 0);
        if (r >= 0)
                r = complete_store(j, args, files, err);
        job_undo(j);
        if (r < 0)
                return r;
        if (coroconf_get_device(conf))
                TRY(job_qdevice_disable(j, err));
        TRY(distribute_store(j, files, err));
        TRY(job_member_remove_dir(j, WORK, err));
        return enable(j, device, err);
}

const MemberCommand command_qdevice_setup = {
        .has_task = true, .is_change = true, .is_exclusive = true, .check = check_params, .run = set_up
};
