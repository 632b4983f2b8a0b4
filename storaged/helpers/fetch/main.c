/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-fetch downloads one URL into an open file. It is a separate program, so that neither the daemon nor the
 * workers have to load libcurl. It runs without capabilities.
 *
 * The request comes on stdin instead of the command line, because a URL may contain a password. It has the form {"url",
 * "proxy"?, "verify", "checksum"?, "fd", "max"}. With "query" in place of "fd", the program downloads nothing, and
 * prints {"filename"?, "size"?, "mimetype"?}.
 *
 * The progress goes to stdout, as lines of "DONE TOTAL" in bytes. After a failure, the last line of stderr gives the
 * reason. The exit status is ENOSPC if the storage is full.
 *
 * A broken transfer is resumed only if parts of two different files can't be joined unnoticed: the server must have
 * named the file's version (If-Range), or the caller must verify a checksum. Otherwise the download starts again.
 */
#include <curl/curl.h>
#include <errno.h>
#include <linux/capability.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <storaged/error.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/macro.h"
#include "wire/json.h"
#include "wire/protocol/http.h"

#define PROTOCOLS "http,https"
#define IF_RANGE "If-Range: "
#define FRUITLESS_ATTEMPTS_MAX 3
#define QUERY_TIMEOUT_S 25L
#define REPORT_USEC (500 * USEC_PER_MSEC)

typedef struct Fetch {
        CURL *curl;
        int fd;
        off_t offset;          /* the size of the file */
        off_t total;           /* the size of the whole download; 0 if unknown */
        uint64_t max;          /* the size for which the storage has room */
        char *if_range;        /* the If-Range header for the version that is partly downloaded; or NULL */
        const char *validator; /* the name of the response header that identified the file's version */
        bool has_checksum, has_begun, must_restart;
        uint64_t reported_usec;
        struct storaged_error err; /* a failure outside libcurl; it is never retried */
        char curl_error[CURL_ERROR_SIZE];
} Fetch;

/* Returns the value of a response header, or "" if it is missing. The value is valid until the next call. */
static const char *get_header(const Fetch *f, const char *name)
{
        struct curl_header *h;

        return curl_easy_header(f->curl, name, 0, CURLH_HEADER, -1, &h) == CURLHE_OK ? h->value : "";
}

static long get_status(const Fetch *f)
{
        long status = 0;

        (void) curl_easy_getinfo(f->curl, CURLINFO_RESPONSE_CODE, &status);
        return status;
}

static int restart(Fetch *f)
{
        f->offset = 0;
        free(TAKE(f->if_range));
        if (ftruncate(f->fd, 0) < 0 || lseek(f->fd, 0, SEEK_SET) < 0)
                return error_set(&f->err, -errno, MSG(CANNOT_WRITE_STORAGE, "can't write to the storage: %m"));
        return 0;
}

static void note_version(Fetch *f)
{
        const char *version;

        f->validator = *get_header(f, "ETag") ? "ETag" : "Last-Modified";
        version = get_header(f, f->validator);
        if (*version && !str_skip(version, "W/") && !str_has_control(version))
                f->if_range = xasprintf(IF_RANGE "%s", version);
}

/*
 * Returns whether the server's file has changed since the download began. This check is needed because some servers,
 * object stores among them, ignore If-Range. Servers that honour If-Range may leave out Last-Modified.
 */
static bool is_other_version(const Fetch *f, off_t total)
{
        const char *version = f->if_range ? get_header(f, f->validator) : "";

        return (f->total > 0 && total != f->total) || (*version && !str_eq(version, str_skip(f->if_range, IF_RANGE)));
}

/* Decides from the response headers whether the body continues the file or replaces it. */
static int begin_body(Fetch *f)
{
        long long first, total;
        curl_off_t length = -1;

        f->has_begun = true;
        if (get_status(f) == 206 && f->offset > 0) {
                f->must_restart =
                        sscanf(get_header(f, "Content-Range"), "bytes %18lld-%*[0-9]/%18lld", &first, &total) != 2 ||
                        first != f->offset || is_other_version(f, total);
                f->total = f->must_restart ? 0 : total;
                return f->must_restart ? -ERANGE : 0;
        }
        if (get_status(f) != 200)
                return error_set(&f->err, -EPROTO, MSG(SERVER_ANSWERED_STATUS, "the server answered with status %ld"),
                                 get_status(f));
        (void) curl_easy_getinfo(f->curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
        f->total = length > 0 ? length : 0;
        if (restart(f) == 0)
                note_version(f);
        return f->err.code;
}

static int check_free_space(Fetch *f, size_t n)
{
        uint64_t size = f->total > 0 ? (uint64_t) f->total : (uint64_t) f->offset + n;

        if (size <= f->max)
                return 0;
        return error_set(
                &f->err, -ENOSPC,
                MSG(NO_SPACE_STORAGE, "No space on the storage, which is %s%llu MiB short: it has room for %llu bytes"),
                f->total > 0 ? "" : "at least ", (unsigned long long) ((size - f->max - 1) >> 20) + 1,
                (unsigned long long) f->max);
}

static size_t on_data(char *data, size_t size, size_t n, void *userdata)
{
        Fetch *f = userdata;
        int r;

        if ((!f->has_begun && begin_body(f) < 0) || check_free_space(f, size * n) < 0)
                return 0;
        r = fs_write_all(f->fd, data, size * n);
        if (r < 0) {
                (void) error_set(&f->err, r, MSG(CANNOT_WRITE_STORAGE, "can't write to the storage: %s"), strerror(-r));
                return 0;
        }
        f->offset += (off_t) (size * n);
        if (now_usec() - f->reported_usec >= REPORT_USEC) {
                f->reported_usec = now_usec();
                if (dprintf(STDOUT_FILENO, "%lld %lld\n", (long long) f->offset, (long long) f->total) < 0)
                        return 0; /* the worker is gone */
        }
        return size * n;
}

static CURLcode attempt(Fetch *f)
{
        struct curl_slist *headers = f->if_range ? curl_slist_append(NULL, f->if_range) : NULL;
        char range[32];
        CURLcode code;

        (void) snprintf(range, sizeof(range), "%lld-", (long long) f->offset);
        f->has_begun = f->must_restart = false;
        (void) curl_easy_setopt(f->curl, CURLOPT_HTTPHEADER, headers);
        (void) curl_easy_setopt(f->curl, CURLOPT_RANGE, f->offset > 0 && (headers || f->has_checksum) ? range : NULL);
        code = curl_easy_perform(f->curl);
        curl_slist_free_all(headers);
        if (get_status(f) == 416 && f->offset > 0)
                f->must_restart = true;
        else if (code == CURLE_OK && !f->has_begun)
                (void) begin_body(f);
        if (f->must_restart) {
                (void) restart(f);
                return CURLE_RANGE_ERROR;
        }
        return code == CURLE_OK && f->total > 0 && f->offset != f->total ? CURLE_PARTIAL_FILE : code;
}

static bool is_transient(const Fetch *f, CURLcode code)
{
        switch (code) {
        case CURLE_PARTIAL_FILE:
        case CURLE_RANGE_ERROR:
        case CURLE_RECV_ERROR:
        case CURLE_SEND_ERROR:
        case CURLE_GOT_NOTHING:
        case CURLE_HTTP2_STREAM:
                return true;
        case CURLE_OPERATION_TIMEDOUT:
        /* Retry only if data has arrived. Before that, a wrong address is more likely than an outage. */
        case CURLE_COULDNT_CONNECT:
                return f->offset > 0;
        default:
                return code == CURLE_HTTP_RETURNED_ERROR && get_status(f) >= 500 && f->offset > 0;
        }
}

static int fail(Fetch *f, CURLcode code)
{
        if (code == CURLE_UNSUPPORTED_PROTOCOL)
                return error_set(
                        &f->err, -EPROTO,
                        MSG(ONLY_HTTP_HTTPS_ALLOWED, "only http and https are allowed, also after a redirect"));
        return error_set(&f->err, -EIO, "%s", f->curl_error[0] ? f->curl_error : curl_easy_strerror(code));
}

static int download(Fetch *f)
{
        unsigned n_fruitless = 0;
        off_t farthest = f->offset;

        for (;;) {
                CURLcode code = attempt(f);

                if (code == CURLE_OK || f->err.code)
                        return f->err.code;
                n_fruitless = f->offset > farthest ? 0 : n_fruitless + 1;
                farthest = f->offset > farthest ? f->offset : farthest;
                if (!is_transient(f, code) || n_fruitless > FRUITLESS_ATTEMPTS_MAX)
                        return fail(f, code);
                (void) sleep(n_fruitless * n_fruitless);
        }
}

/* --- querying the metadata of a URL */

static size_t refuse_body(char *data, size_t size, size_t n, void *userdata)
{
        (void) data, (void) size, (void) n, (void) userdata;
        return 0;
}

/*
 * Returns the file name that the server suggests, or else the end of the requested URL. The final URL is not used,
 * because mirrors redirect to meaningless names.
 */
static char *get_file_name(const Fetch *f, const char *url)
{
        const char *slash;
        char *name = NULL;
        Slice path, query;

        if (http_get_parameter(get_header(f, "Content-Disposition"), "filename", &name) >= 0)
                return name;
        http_split_target(strstr(url, "//") + 2, &path, &query);
        slash = memrchr(path.data, '/', path.len);
        if (slash)
                (void) http_decode(slash + 1, (size_t) (path.data + path.len - slash - 1), false, &name);
        return name;
}

static int print_metadata(Fetch *f, const char *url)
{
        AUTO(freep) char *name = get_file_name(f, url);
        const char *header = get_header(f, "Content-Type");
        AUTO(freep) char *type = xstrndup(header, strcspn(header, "; \t"));
        AUTO(strbuf_deinit) StrBuf out = STRBUF_INIT;
        curl_off_t length = -1;

        (void) curl_easy_getinfo(f->curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
        jsonw_object_begin(&out);
        if (name && *name && json_is_utf8(name, strlen(name)))
                jsonw_add_string(&out, "filename", name);
        if (length > 0)
                jsonw_add_uint(&out, "size", (uint64_t) length);
        if (type && *type && json_is_utf8(type, strlen(type)))
                jsonw_add_string(&out, "mimetype", type);
        jsonw_object_end(&out);
        if (strbuf_error(&out) < 0 || fs_write_all(STDOUT_FILENO, out.data, out.len) < 0)
                return error_set(&f->err, -EIO, MSG(CANNOT_PASS_ANSWER, "can't pass the answer on"));
        return 0;
}

static int query(Fetch *f, const char *url)
{
        CURLcode code;

        (void) curl_easy_setopt(f->curl, CURLOPT_TIMEOUT, QUERY_TIMEOUT_S);
        (void) curl_easy_setopt(f->curl, CURLOPT_WRITEFUNCTION, refuse_body);
        (void) curl_easy_setopt(f->curl, CURLOPT_NOBODY, 1L);
        code = curl_easy_perform(f->curl);
        /* Retry with GET, because a signed URL may be valid only for that method. */
        if (code == CURLE_HTTP_RETURNED_ERROR) {
                (void) curl_easy_setopt(f->curl, CURLOPT_HTTPGET, 1L);
                code = curl_easy_perform(f->curl);
        }
        if (code != CURLE_OK && code != CURLE_WRITE_ERROR)
                return fail(f, code);
        if (get_status(f) != 200)
                return error_set(&f->err, -EPROTO, MSG(SERVER_ANSWERED_STATUS, "the server answered with status %ld"),
                                 get_status(f));
        return print_metadata(f, url);
}

static bool set_options(Fetch *f, json_object *order)
{
        long verify = json_get_bool(order, "verify", true);
        CURL *c = f->curl;
        const CURLcode results[] = {
                curl_easy_setopt(c, CURLOPT_URL, json_get_string(order, "url")),
                curl_easy_setopt(c, CURLOPT_PROXY, json_get_string(order, "proxy")),
                curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, PROTOCOLS),
                curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS_STR, PROTOCOLS),
                curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L),
                curl_easy_setopt(c, CURLOPT_MAXREDIRS, 10L),
                curl_easy_setopt(c, CURLOPT_SSL_VERIFYPEER, verify),
                curl_easy_setopt(c, CURLOPT_SSL_VERIFYHOST, 2 * verify),
                curl_easy_setopt(c, CURLOPT_FAILONERROR, 1L),
                curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, 30L),
                curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L),
                curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, 60L),
                curl_easy_setopt(c, CURLOPT_USERAGENT, "storaged/" STORAGED_VERSION),
                curl_easy_setopt(c, CURLOPT_ERRORBUFFER, f->curl_error),
                curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_data),
                curl_easy_setopt(c, CURLOPT_WRITEDATA, f),
        };

        for (size_t i = 0; i < ELEMENTSOF(results); i++)
                if (results[i] != CURLE_OK)
                        return false;
        return true;
}

static int configure(Fetch *f, json_object *order)
{
        if (!f->curl || !set_options(f, order))
                return error_set(&f->err, -EINVAL, MSG(CANNOT_SET_UP_LIBCURL, "can't set up libcurl"));
        return 0;
}

static int run(Fetch *f)
{
        struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
        struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { 0 };
        AUTO_JSON *order = json_object_from_fd(STDIN_FILENO);

        f->has_checksum = json_get(order, "checksum") != NULL;
        f->fd = (int) json_get_int(order, "fd", -1);
        f->max = json_get_uint(order, "max", INT64_MAX);
        f->offset = lseek(f->fd, 0, SEEK_END);
        if (f->offset < 0 && !json_get(order, "query"))
                return error_set(&f->err, -EINVAL,
                                 MSG(STORAGED_FETCH_ONLY_RUN, "storaged-fetch is only run by storaged"));
        if (syscall(SYS_capset, &header, none) < 0)
                return error_set(&f->err, -errno, MSG(CANNOT_DROP_CAPABILITIES, "can't drop capabilities: %m"));
        f->curl = curl_easy_init();
        if (configure(f, order) < 0)
                return f->err.code;
        return json_get(order, "query") ? query(f, json_get_string(order, "url")) : download(f);
}

int main(void)
{
        Fetch f = { .err = STORAGED_ERROR_INIT };
        int r = run(&f);

        if (r < 0)
                fprintf(stderr, "%s\n", f.err.text);
        curl_easy_cleanup(f.curl);
        free(f.if_range);
        if (r == -ENOSPC || r == -EDQUOT)
                return ENOSPC;
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
