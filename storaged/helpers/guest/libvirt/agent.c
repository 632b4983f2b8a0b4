/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/agent.h"

#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>
#include <time.h>

#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define CHANNEL "name='org.qemu.guest_agent.0'"
#define PROBE_TIMEOUT_S 5
#define SWITCH_NAMESPACE "urn:storaged:freeze"
#define CLOCK_LAG_MIN_S 2
#define CLOCK_SLACK_S 60 /* how far a clock may have been behind before the pause */

/* VIR_ERR_AGENT_COMMAND_FAILED, which the headers of older releases of libvirt lack. Those report an internal error. */
#define AGENT_COMMAND_FAILED 113

/*
 * Returns whether the last error is the agent's own answer to a command. libvirt uses the same codes when it gets no
 * answer, but then does not name the command.
 */
static bool has_agent_refused(void)
{
        const int code = virGetLastErrorCode();

        return (code == VIR_ERR_INTERNAL_ERROR || code == AGENT_COMMAND_FAILED) &&
               strstr(virGetLastErrorMessage(), "guest-");
}

static bool has_channel(virDomain *domain, const char *text)
{
        AUTO(freep) char *xml = virDomainGetXMLDesc(domain, 0);

        return !xml || strstr(xml, text);
}

bool agent_may_be_connected(virDomain *domain)
{
        return has_channel(domain, CHANNEL " state='connected'");
}

/*
 * Sends the agent a command that changes nothing. It is a raw command, because libvirt's own calls wait without a limit
 * for an agent that has answered once, and all later calls queue behind them.
 */
static bool does_agent_answer(virDomain *domain)
{
        AUTO(freep) char *answer = NULL;

        if (!agent_may_be_connected(domain))
                return false;
        answer = virDomainQemuAgentCommand(domain, "{\"execute\": \"guest-ping\"}", PROBE_TIMEOUT_S, 0);
        return answer || has_agent_refused();
}

/* --- freezing and thawing the file systems */

static bool is_switched_off(virDomain *domain)
{
        AUTO(freep) char *element = virDomainGetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, SWITCH_NAMESPACE, 0);

        return element != NULL;
}

static int set_switch(virDomain *domain, json_object *args, struct storaged_error *err)
{
        const char *element = json_get_bool(args, "freeze", true) ? NULL : "<no-freeze/>";
        unsigned flags = 0;

        if (virDomainIsActive(domain) == 1)
                flags |= VIR_DOMAIN_AFFECT_LIVE;
        if (virDomainIsPersistent(domain) != 0)
                flags |= VIR_DOMAIN_AFFECT_CONFIG;
        if (virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, element, "storaged-freeze", SWITCH_NAMESPACE,
                                 flags) < 0)
                return domain_fail(ACTION_MSG(TO_STORE_DEFINITION, "store the definition"), err);
        return 0;
}

static int answer_not_frozen(const char *reason, json_object **ret)
{
        *ret = JSON_OBJECT(J_STRING("reason", reason));
        return 0;
}

int agent_freeze(virDomain *domain, json_object **ret, struct storaged_error *err)
{
        int r;

        if (!has_channel(domain, CHANNEL))
                return answer_not_frozen(NULL, ret);
        if (is_switched_off(domain)) {
                *ret = JSON_OBJECT(J_BOOL01("off", true));
                return 0;
        }
        /* An agent that is missing or hangs is not asked to freeze, so that its guest is known not to be frozen. */
        if (!does_agent_answer(domain))
                return answer_not_frozen(MSG(AGENT_DOES_NOT_ANSWER, "its agent does not answer"), ret);
        if (virDomainFSFreeze(domain, NULL, 0, 0) >= 0) {
                *ret = JSON_OBJECT(J_BOOL01("frozen", true));
                return 0;
        }
        if (has_agent_refused())
                return answer_not_frozen(virGetLastErrorMessage(), ret);
        r = error_set(
                err, -EIO,
                MSG(FREEZE_NOT_CONFIRMED,
                    "its agent has not confirmed the freeze (%s): storaged thaws it as soon as the agent answers; "
                    "try again then"),
                virGetLastErrorMessage());
        if (virDomainFSThaw(domain, NULL, 0, 0) < 0)
                return r;
        return answer_not_frozen(MSG(AGENT_FROZE_TOO_LATE, "its agent has not confirmed the freeze in time"), ret);
}

int agent_thaw(virDomain *domain, enum agent_freezing known, struct storaged_error *err)
{
        bool has_refused;
        int r;

        if (virDomainFSThaw(domain, NULL, 0, 0) >= 0)
                return 0;
        has_refused = has_agent_refused();
        r = domain_fail("thaw it", err);
        if (known == FREEZE_CERTAIN)
                return r;
        if (has_refused || virDomainIsActive(domain) == 0)
                return 0;
        return known == FREEZE_HAD_AGENT || agent_may_be_connected(domain) ? r : 0;
}

enum agent_freezing agent_read_freezing(json_object *args)
{
        if (json_get(args, "frozen"))
                return FREEZE_CERTAIN;
        return json_get(args, "had-agent") ? FREEZE_HAD_AGENT : FREEZE_UNKNOWN;
}

/* --- asking for the mount points, and setting the clock */

static int list_mounts(virDomain *domain, json_object **ret)
{
        AUTO(freep) virDomainFSInfo **systems = NULL;
        const int n = does_agent_answer(domain) ? virDomainGetFSInfo(domain, &systems, 0) : 0;

        *ret = json_empty_object();
        for (int i = 0; i < n; i++) {
                for (size_t k = 0; k < systems[i]->ndevAlias; k++) {
                        json_object *points = json_ensure(*ret, systems[i]->devAlias[k], json_array);

                        json_array_append(points, json_string(systems[i]->mountpoint));
                }
                virDomainFSInfoFree(systems[i]);
        }
        return 0;
}

/* A clock that is off by more than the pause explains is left alone, because the guest may want it so. */
static int set_clock(virDomain *domain, json_object *args, struct storaged_error *err)
{
        struct timespec now;
        long long seconds;
        unsigned nanoseconds;

        if (!does_agent_answer(domain))
                return 0;
        if (virDomainGetTime(domain, &seconds, &nanoseconds, 0) < 0)
                return domain_fail(ACTION_MSG(TO_SET_CLOCK, "set its clock"), err);
        (void) clock_gettime(CLOCK_REALTIME, &now);
        const long long lag = now.tv_sec - seconds;
        if (lag < CLOCK_LAG_MIN_S || lag > json_get_int(args, "seconds", 0) + CLOCK_SLACK_S)
                return 0;
        if (virDomainSetTime(domain, now.tv_sec, (unsigned) now.tv_nsec, 0) < 0)
                return domain_fail(ACTION_MSG(TO_SET_CLOCK, "set its clock"), err);
        return 0;
}

int agent_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                        struct storaged_error *err)
{
        if (str_eq(op, "freeze"))
                return agent_freeze(domain, ret, err);
        if (str_eq(op, "switch"))
                return set_switch(domain, args, err);
        return str_eq(op, "mounts") ? list_mounts(domain, ret) : set_clock(domain, args, err);
}
