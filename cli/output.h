/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Output: values as JSON and YAML, tables, and text that is safe for a terminal. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <json-c/json.h>

#include "base/str.h"

enum output_format {
        OUTPUT_TEXT,
        OUTPUT_JSON,
        OUTPUT_JSON_PRETTY,
        OUTPUT_YAML,
};

/* How text on standard output looks. Zeroed is what scripts get, which must never change. */
typedef struct OutputStyle {
        size_t terminal_width; /* 0: no terminal */
        bool is_human;         /* --human, which is the default on a terminal */
        bool without_header;   /* --noheader of pveum */
} OutputStyle;

/* For all that is printed from now on. */
void output_set_style(OutputStyle style);
/* True on a terminal and with --human. */
bool output_is_for_people(void);
/* True with --human. */
bool output_is_human(void);
/* The columns of the terminal that `f` is; 0 if it is none. */
size_t output_get_terminal_width(FILE *f);
/* The width of `len` bytes of UTF-8: for people in columns of a terminal, whatever the locale; else in characters. */
size_t output_width(const char *s, size_t len);

/* -EINVAL if there is no such format. */
int output_format_from_string(const char *s, enum output_format *ret);

/* Prints a value and a newline, in any format but text. 0 or -ENOMEM. */
int output_value(FILE *f, json_object *value, enum output_format format);
/* Appends a value as a YAML document. */
void output_yaml(StrBuf *b, json_object *value);

/* Appends `s` with control characters and invalid UTF-8 as \xNN. With `is_text`, newlines and tabs are kept. */
void output_escape(StrBuf *b, const char *s, bool is_text);
/* Prints text from the daemon; escapes it if `f` is a terminal. */
void output_text(FILE *f, const char *s);

/*
 * A column of a table. A cell is the member `key` of the row, or the result of `cell` (in `buf`, or borrowed); NULL
 * ends the line. The width is that of the longest cell (and of the title if fits_title) plus `extra`, but at least
 * `width`. The last column is not padded, unless it is aligned to the right.
 */
#define OUTPUT_CELL_SIZE 64

typedef struct Column {
        const char *title;
        const char *key;
        const char *(*cell)(json_object *row, char buf[OUTPUT_CELL_SIZE]);
        size_t width, extra;
        bool is_fixed; /* exactly `width`; longer cells move the rest of the line */
        bool is_right;
        bool fits_title;
        bool is_bytes;           /* the member is a size, which gets a unit with --human */
        bool may_shrink;         /* its cells are cut if the table is wider than the terminal */
        const char *human_title; /* with --human; NULL: the same */
} Column;

/* 0 or -ENOMEM. */
int output_table(FILE *f, const Column *columns, size_t n_columns, json_object *const *rows, size_t n_rows,
                 bool without_header);
/* The elements of a JSON array, borrowed; the caller frees *ret. No rows if it is not an array. 0 or -ENOMEM. */
int output_rows(json_object *array, json_object ***ret, size_t *ret_n);
/* Prints a JSON array as a table on stdout. */
void output_array(const Column *columns, size_t n_columns, json_object *data);
/* Prints `key: value` lines with aligned values. 0 or -ENOMEM. */
int output_object(FILE *f, json_object *o);
/* The text of a value; "" for null; `buf` is for numbers. */
const char *output_scalar(json_object *v, char buf[OUTPUT_CELL_SIZE]);
/* A size as a number of `unit` bytes; with --human as "1.5 GiB". */
const char *output_size(uint64_t bytes, uint64_t unit, char buf[OUTPUT_CELL_SIZE]);
