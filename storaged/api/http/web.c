/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the files of the web interface. They need no authentication, because they include the login page.
 *
 * Browsers may cache the files below /assets forever, because the build puts a hash into their names. Other paths are
 * views of the single-page application, and are answered with index.html.
 */
#include "api/http/web.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./"
#define HTML "text/html;charset=UTF-8"
#define TEXT "text/plain;charset=UTF-8"

static const char not_installed[] =
        "<!DOCTYPE html>\n<html lang=\"en\"><title>storaged</title><h1>storaged is running</h1>\n"
        "<p>The web interface is not installed on this node. Install it, or name its directory with "
        "<code>--web-dir</code>.\n<p>The API is at <code>/api2/json</code>.\n</html>\n";

static const char *const headers[][2] = {
        { "Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
                                     "font-src 'self'; connect-src 'self'; manifest-src 'self'; base-uri 'none'; "
                                     "form-action 'self'; frame-ancestors 'none'" },
        { "X-Frame-Options", "DENY" },
        { "Referrer-Policy", "no-referrer" },
        { "Cross-Origin-Opener-Policy", "same-origin" },
        { "Cross-Origin-Resource-Policy", "same-origin" },
        { "Vary", "Accept-Encoding" },
};

typedef struct WebFile {
        int fd;
        struct stat st;
        const char *coding; /* NULL: not compressed */
} WebFile;

static const char *type_of(const char *path)
{
        static const char *const types[][2] = {
                { ".html", HTML },
                { ".js", "text/javascript;charset=UTF-8" },
                { ".css", "text/css;charset=UTF-8" },
                { ".json", REQUEST_JSON_TYPE },
                { ".webmanifest", "application/manifest+json" },
                { ".svg", "image/svg+xml" },
                { ".png", "image/png" },
                { ".ico", "image/x-icon" },
                { ".woff2", "font/woff2" },
                { ".txt", TEXT },
        };

        for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
                if (str_ends_with(path, types[i][0]))
                        return types[i][1];
        return "application/octet-stream";
}

/*
 * Opens the file in the smallest compressed or plain variant that the client accepts. The path is never
 * percent-decoded, so a client can't hide `..` by encoding it.
 */
static bool open_file(const Request *r, const char *dir, const char *path, WebFile *ret)
{
        static const char *const variants[][2] = { { "br", ".br" }, { "gzip", ".gz" }, { NULL, "" } };

        if (path[0] != '/' || path[strspn(path, NAME_CHARACTERS)] || strstr(path, "/."))
                return false;
        for (size_t i = 0; i < sizeof(variants) / sizeof(variants[0]); i++) {
                const char *coding = variants[i][0];
                AUTO(freep) char *name = NULL;
                AUTO(closep) int fd = -EBADF;

                if (coding && !http_accepts_encoding(request_header(r, "Accept-Encoding"), coding))
                        continue;
                name = xasprintf("%s%s%s", dir, path, variants[i][1]);
                fd = open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
                if (fd < 0 || fstat(fd, &ret->st) < 0 || !S_ISREG(ret->st.st_mode))
                        continue;
                ret->fd = TAKE_FD(fd);
                ret->coding = coding;
                return true;
        }
        return false;
}

static void send_file(Request *r, const char *path, const WebFile *f)
{
        AUTO(closep) int fd = f->fd;
        char etag[64];
        int n = 0;

        /*
         * The ETag uses the change time, because reproducible packages may give two versions the same modification
         * time.
         */
        (void) snprintf(etag, sizeof(etag), "\"%llx.%lx-%llx\"", (unsigned long long) f->st.st_ctim.tv_sec,
                        (unsigned long) f->st.st_ctim.tv_nsec, (unsigned long long) f->st.st_size);
        if (str_skip(path, "/assets/"))
                n = request_add_header(r, "Cache-Control", "public, max-age=31536000, immutable");
        else if (request_is_unchanged(r, etag))
                return;
        if (n >= 0 && f->coding)
                n = request_add_header(r, "Content-Encoding", f->coding);
        if (n < 0)
                request_fail(r, n, NULL);
        else
                request_reply_fd(r, type_of(path), TAKE_FD(fd), (uint64_t) f->st.st_size);
}

bool web_has_target(const char *target)
{
        const char *api = str_skip(target, "/api2"), *metrics = str_skip(target, "/metrics");

        return !(api && (!*api || *api == '/' || *api == '?')) && !(metrics && (!*metrics || *metrics == '?'));
}

void web_serve(Request *r, const char *dir)
{
        AUTO(freep) char *path = xstrndup(r->target, strcspn(r->target, "?#"));
        int n = 0;
        WebFile f;

        for (size_t i = 0; n >= 0 && i < sizeof(headers) / sizeof(headers[0]); i++)
                n = request_add_header(r, headers[i][0], headers[i][1]);
        if (n < 0)
                request_fail(r, n, NULL);
        else if (path[0] != '/')
                request_fail_status(r, 400, NULL, "the target of a request must begin with a slash");
        else if (!str_eq(r->method, "GET") && !str_eq(r->method, "HEAD"))
                request_fail_status(r, 405, NULL, "only GET is available here: the API starts at /api2/json");
        else if (open_file(r, dir, path, &f))
                send_file(r, path, &f);
        else if (str_skip(path, "/assets/"))
                request_reply_raw(r, 404, TEXT, "Not found\n", strlen("Not found\n"));
        else if (open_file(r, dir, "/index.html", &f))
                send_file(r, "/index.html", &f);
        else
                request_reply_raw(r, 200, HTML, not_installed, sizeof(not_installed) - 1);
}
