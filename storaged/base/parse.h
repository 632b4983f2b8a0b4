/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Converts text to numbers and booleans, strictly: the whole text, or -EINVAL; -ERANGE if it is too large. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Digits only, no sign, no blanks. */
int parse_u64(const char *s, uint64_t *ret);
int parse_i64(const char *s, int64_t *ret);
/* 1 yes on true / 0 no off false, in any case: the values that pvesm accepts. */
int parse_bool(const char *s, bool *ret);
/* A size for `pvesm alloc`: KiB, or as 1.5G, 1T, 1GB, 1GiB. Units are powers of 1024. Returns bytes, in whole KiB. */
int parse_alloc_size(const char *s, uint64_t *ret_bytes);
/* A VMID: 100 … 999999999 without leading zero. */
int parse_vmid(const char *s, size_t len, uint32_t *ret);
