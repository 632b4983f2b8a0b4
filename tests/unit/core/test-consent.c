/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which storages storaged may change by itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/storage/consent.h"

#define IS_GIVEN(...) consent_is_given(&(ConsentFacts) { __VA_ARGS__ })

static void without_proxmox_every_storage_is_ours(void **state)
{
        (void) state;
        assert_true(IS_GIVEN(CONSENT_UPKEEP));
        assert_true(IS_GIVEN(CONSENT_FENCING));
}

static void on_proxmox_a_storage_has_to_be_managed(void **state)
{
        (void) state;
        assert_false(IS_GIVEN(CONSENT_UPKEEP, .is_pve_host = true));
        assert_false(IS_GIVEN(CONSENT_FENCING, .is_pve_host = true));
        assert_true(IS_GIVEN(CONSENT_UPKEEP, .is_pve_host = true, .is_managed = true));
        assert_true(IS_GIVEN(CONSENT_FENCING, .is_pve_host = true, .is_managed = true));
}

static void fencing_allows_only_what_a_fence_needs(void **state)
{
        (void) state;
        assert_true(IS_GIVEN(CONSENT_FENCING, .is_pve_host = true, .is_fencing_on = true));
        assert_true(IS_GIVEN(CONSENT_FENCING, .is_pve_host = true, .has_fences = true));
        assert_false(IS_GIVEN(CONSENT_UPKEEP, .is_pve_host = true, .is_fencing_on = true, .has_fences = true));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(without_proxmox_every_storage_is_ours),
                cmocka_unit_test(on_proxmox_a_storage_has_to_be_managed),
                cmocka_unit_test(fencing_allows_only_what_a_fence_needs),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
