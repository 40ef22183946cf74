/* transport/http/server/uv_http_files.c - serves static files. */
#include <ghostnet/http_server.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "transport/http/conditional.h"
#include "transport/http/encode.h"
#include "transport/http/h1/h1_write.h"
#include "transport/http/middleware/middleware.h"
#include "transport/http/uri.h"

#define PIECE 32768U
#define COMPRESS_MIN 1024 /* Files smaller than this many bytes are not worth compressing. */
#define FIELDS_MAX 8U
/* A deployment or a checkout can write a compressed copy shortly before its file, so such a copy is still current. */
#define COPY_AGE_MAX_S 60
#define EXTENSION_MAX 16U /* No known file extension is this long. */

struct type {
    const char *extensions; /* Lowercase file extensions, each preceded by a space. */
    const char *type;
    bool text; /* Files of this type are worth compressing. */
};

static const struct type types[] = {
    {" html htm shtml", "text/html; charset=utf-8", true},
    {" css", "text/css; charset=utf-8", true},
    {" js mjs cjs", "text/javascript; charset=utf-8", true},
    {" json map ipynb", "application/json", true},
    {" webmanifest", "application/manifest+json", true},
    {" jsonld", "application/ld+json", true},
    {" geojson", "application/geo+json", true},
    {" svg", "image/svg+xml", true},
    {" txt text log conf cfg ini diff patch srt nfo c h cc cpp hpp py sh rb go rs java lua sql toml",
     "text/plain; charset=utf-8", true},
    {" md markdown", "text/markdown; charset=utf-8", true},
    {" csv", "text/csv; charset=utf-8", true},
    {" tsv tab", "text/tab-separated-values; charset=utf-8", true},
    {" ics ifb", "text/calendar; charset=utf-8", true},
    {" vcf vcard", "text/vcard; charset=utf-8", true},
    {" vtt", "text/vtt; charset=utf-8", true},
    {" xml xsl xsd", "application/xml", true},
    {" xhtml xht", "application/xhtml+xml", true},
    {" rss", "application/rss+xml", true},
    {" atom", "application/atom+xml", true},
    {" gpx", "application/gpx+xml", true},
    {" kml", "application/vnd.google-earth.kml+xml", true},
    {" yaml yml", "application/yaml", true},
    {" rtf", "application/rtf", true},
    {" wasm", "application/wasm", true},
    {" png", "image/png", false},
    {" apng", "image/apng", false},
    {" jpg jpeg jpe jfif pjpeg pjp", "image/jpeg", false},
    {" gif", "image/gif", false},
    {" webp", "image/webp", false},
    {" avif", "image/avif", false},
    {" heic", "image/heic", false},
    {" heif", "image/heif", false},
    {" jxl", "image/jxl", false},
    {" bmp dib", "image/bmp", true},
    {" tif tiff", "image/tiff", false},
    {" ico cur", "image/x-icon", false},
    {" woff", "font/woff", false},
    {" woff2", "font/woff2", false},
    {" ttf", "font/ttf", true},
    {" otf", "font/otf", true},
    {" ttc", "font/collection", true},
    {" eot", "application/vnd.ms-fontobject", true},
    {" mp3", "audio/mpeg", false},
    {" m4a", "audio/mp4", false},
    {" aac", "audio/aac", false},
    {" ogg oga opus", "audio/ogg", false},
    {" wav", "audio/wav", false},
    {" flac", "audio/flac", false},
    {" weba", "audio/webm", false},
    {" mid midi", "audio/midi", false},
    {" aif aiff", "audio/aiff", false},
    {" mp4 m4v", "video/mp4", false},
    {" webm", "video/webm", false},
    {" ogv", "video/ogg", false},
    {" mov qt", "video/quicktime", false},
    {" mkv", "video/x-matroska", false},
    {" avi", "video/x-msvideo", false},
    {" wmv", "video/x-ms-wmv", false},
    {" mpg mpeg", "video/mpeg", false},
    {" 3gp", "video/3gpp", false},
    {" ts m2ts mts", "video/mp2t", false},
    {" m3u8", "application/vnd.apple.mpegurl", true},
    {" mpd", "application/dash+xml", true},
    {" pdf", "application/pdf", false},
    {" ps eps ai", "application/postscript", true},
    {" epub", "application/epub+zip", false},
    {" doc dot", "application/msword", false},
    {" xls xlt", "application/vnd.ms-excel", false},
    {" ppt pps", "application/vnd.ms-powerpoint", false},
    {" docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document", false},
    {" xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", false},
    {" pptx", "application/vnd.openxmlformats-officedocument.presentationml.presentation", false},
    {" odt", "application/vnd.oasis.opendocument.text", false},
    {" ods", "application/vnd.oasis.opendocument.spreadsheet", false},
    {" odp", "application/vnd.oasis.opendocument.presentation", false},
    {" odg", "application/vnd.oasis.opendocument.graphics", false},
    {" zip", "application/zip", false},
    {" gz tgz", "application/gzip", false},
    {" tar", "application/x-tar", false},
    {" bz2 tbz2", "application/x-bzip2", false},
    {" xz txz", "application/x-xz", false},
    {" zst tzst", "application/zstd", false},
    {" 7z", "application/x-7z-compressed", false},
    {" rar", "application/vnd.rar", false},
    {" jar", "application/java-archive", false},
    {" apk", "application/vnd.android.package-archive", false},
    {" deb", "application/vnd.debian.binary-package", false},
    {" rpm", "application/x-rpm", false},
    {" dmg", "application/x-apple-diskimage", false},
    {" iso", "application/x-iso9660-image", false},
    {" torrent", "application/x-bittorrent", false},
    {" gltf", "model/gltf+json", true},
    {" glb", "model/gltf-binary", false},
    {" stl", "model/stl", false},
    {" obj", "model/obj", true},
    {" 3mf", "model/3mf", false},
    {NULL, "application/octet-stream", false},
};

/* The file name suffixes of precompressed files, ordered from best to worst typical compression. If the client gives
 * several codings the same weight, the first of them is used. */
static const struct packed {
    enum gn_encode_coding coding;
    const char *end;
} packed[] = {{GN_ENCODE_BR, ".br"}, {GN_ENCODE_ZSTD, ".zst"}, {GN_ENCODE_GZIP, ".gz"}};

/* State of a file that is sent through a buffer instead of with sendfile. */
struct file_send {
    const struct gn_alloc *alloc;
    int fd;
    uint64_t at, left;        /* Next file offset and remaining bytes to read. */
    bool done;                /* The entire file has been read and encoded. */
    struct gn_encode *encode; /* The encoder, or NULL if the file is sent unchanged. */
    struct gn_buffer packed;
    struct gn_slice ready; /* Unsent output, which points into `packed` or `bytes`. */
    uint8_t bytes[];       /* PIECE bytes, which are not zeroed. */
};

/* ---- Finding the file ---- */

/* Returns true if `list`, in which each word is preceded by a space, contains `word`. */
static bool has_word(const char *list, const char *word, size_t len)
{
    while ((list = strchr(list, ' ')) != NULL) {
        size_t n = strcspn(++list, " ");
        if (n == len && memcmp(list, word, len) == 0)
            return true;
    }
    return false;
}

/* Returns the media type for the extension of `path`. Case is ignored because cameras and old systems use uppercase. */
static const struct type *type_of(const char *path)
{
    const char *dot = strrchr(path, '.'), *slash = strrchr(path, '/');
    char end[EXTENSION_MAX];
    size_t len = 0;
    const struct type *t = types;
    for (const char *c = dot && dot > slash ? dot + 1 : ""; *c && len < sizeof end; c++)
        end[len++] = (char)(*c >= 'A' && *c <= 'Z' ? *c + ('a' - 'A') : *c);
    while (t->extensions && !has_word(t->extensions, end, len))
        t++;
    return t;
}

static size_t count_slashes(struct gn_slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++)
        count += text.data[i] == '/';
    return count;
}

/* Joins the served folder and the decoded request path. Returns false if the path is invalid or not allowed. */
static bool make_path(char *out, size_t cap, const struct gn_uv_http_files *files, struct gn_slice path)
{
    size_t len = 0;
    int n = snprintf(out, cap, "%s", files->folder);
    if (n < 0 || (size_t)n + 20 > cap || path.len == 0 || path.data[0] != '/')
        return false;
    if (gn_uri_decode((uint8_t *)out + n, &len, cap - (size_t)n - 20, path, false))
        return false;
    out[(size_t)n + len] = '\0';
    /* A NUL would truncate the name. Rejecting "/." excludes both hidden files and "..". */
    if (strlen(out + n) != len || strstr(out + n, "/."))
        return false;
    /* With "//" or "%2F", the file system would see other segments than the router, which may protect a subfolder. */
    if (strstr(out + n, "//") || count_slashes(gn_slice_of(out + n, len)) != count_slashes(path))
        return false;
    if (out[(size_t)n + len - 1] == '/')
        (void)snprintf(out + (size_t)n + len, cap - (size_t)n - len, "index.html");
    return true;
}

/* Opens a regular file. Returns -1 and sets errno on failure. */
static int open_file(const char *path, struct stat *st)
{
    /* O_NONBLOCK keeps a named pipe from blocking the event loop. */
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0 && (fstat(fd, st) != 0 || !S_ISREG(st->st_mode))) {
        (void)close(fd);
        fd = -1;
        errno = ENOENT;
    }
    return fd;
}

/* Returns true if the file at `path` was replaced after its compressed copy was made. */
static bool is_outdated(const struct stat *copy, const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && difftime(st.st_mtime, copy->st_mtime) > COPY_AGE_MAX_S;
}

/* Opens the precompressed variant that the client prefers, or the file itself if there is no acceptable variant.
 * Returns -1 and sets errno on failure. */
static int open_best(char *path, size_t cap, struct gn_http_headers headers, struct stat *st,
                     enum gn_encode_coding *coding)
{
    size_t len = strlen(path);
    unsigned most = 0;
    int best = -1;
    *coding = GN_ENCODE_NONE;
    for (size_t i = 0; i < GN_ARRAY_LEN(packed); i++) {
        struct stat one;
        unsigned weight = gn_encode_weight(headers, packed[i].coding);
        if (weight <= most)
            continue;
        (void)snprintf(path + len, cap - len, "%s", packed[i].end);
        int fd = open_file(path, &one);
        path[len] = '\0';
        if (fd < 0)
            continue;
        if (is_outdated(&one, path)) {
            (void)close(fd);
            continue;
        }
        if (best >= 0)
            (void)close(best);
        best = fd;
        most = weight;
        *st = one;
        *coding = packed[i].coding;
    }
    return best >= 0 ? best : open_file(path, st);
}

/* ---- Sending through a buffer ---- */

static void on_send_closed(struct gn_exchange *x, bool complete)
{
    struct file_send *s = x->app;
    (void)complete;
    (void)close(s->fd);
    gn_encode_free(s->encode);
    gn_buffer_fini(&s->packed, s->alloc);
    gn_alloc_free(s->alloc, s);
}

/* Reads the next piece of the file. Returns false if the read fails or the file has shrunk. */
static bool read_piece(struct file_send *s, uint8_t *out, size_t cap, size_t *len)
{
    ssize_t n = pread(s->fd, out, s->left < cap ? (size_t)s->left : cap, (off_t)s->at);
    if (n <= 0 && s->left > 0)
        return false;
    *len = (size_t)n;
    s->at += (uint64_t)n;
    s->left -= (uint64_t)n;
    return true;
}

static bool fill_file_piece(struct file_send *s)
{
    size_t len = 0;
    gn_buffer_clear(&s->packed, s->alloc);
    do {
        if (!read_piece(s, s->bytes, PIECE, &len))
            return false;
        s->done = s->left == 0;
        s->ready = gn_slice_of(s->bytes, len);
        if (s->encode && gn_encode_write(s->encode, &s->packed, s->ready, s->done ? GN_ENCODE_END : GN_ENCODE_GO_ON))
            return false;
        if (s->encode)
            s->ready = gn_buffer_slice(&s->packed);
    } while (s->ready.len == 0 && !s->done);
    return true;
}

static void send_file_pieces(struct gn_exchange *x)
{
    struct file_send *s = x->app;
    for (;;) {
        if (s->ready.len == 0 && s->done) {
            gn_exchange_end(x);
            return;
        }
        if (s->ready.len == 0 && !fill_file_piece(s)) {
            gn_exchange_abort(x);
            return;
        }
        size_t room = gn_exchange_room(x);
        size_t len = s->ready.len < room ? s->ready.len : room;
        /* If the send queue is full, still try to write one byte, because only a rejected write causes on_room to be
         * called later. */
        len = len > 0 ? len : 1;
        enum gn_err err = gn_exchange_write(x, gn_slice_of(s->ready.data, len));
        if (err == GN_E_FULL)
            return;
        if (err) {
            gn_exchange_abort(x);
            return;
        }
        s->ready = gn_slice_of(s->ready.data + len, s->ready.len - len);
    }
}

/* Streams the body of a started response, compressing it if `pack` is set. Takes ownership of `fd`. */
static void send_through_memory(const struct gn_uv_http_files *files, struct gn_exchange *x, int fd,
                                const struct gn_range *part, enum gn_encode_coding pack)
{
    static const struct gn_exchange_handler handler = {.on_room = send_file_pieces, .on_close = on_send_closed};
    struct file_send *s = gn_alloc_resize(files->alloc, NULL, sizeof *s + PIECE);
    if (s)
        *s = (struct file_send){.alloc = files->alloc, .fd = fd, .at = part->first, .left = part->len};
    if (!s || (pack && gn_encode_new(&s->encode, files->alloc, pack))) {
        gn_alloc_free(files->alloc, s);
        (void)close(fd);
        gn_exchange_abort(x);
        return;
    }
    x->handler = &handler;
    x->app = s;
    /* A file can refill its queue without delay. Short queues stay in the CPU's cache while the streams of HTTP/2 take
     * turns. */
    if (x->request.version && strcmp(x->request.version, "2") == 0)
        gn_middle_limit_queue(x, PIECE);
    send_file_pieces(x);
}

/* ---- Responses ---- */

struct response {
    unsigned status;
    enum gn_encode_coding pack; /* The compression to apply while sending. */
    struct gn_http_header fields[FIELDS_MAX];
    size_t len;
};

static void add_file_field(struct response *a, const char *name, const char *value)
{
    GN_CHECK(a->len < FIELDS_MAX);
    a->fields[a->len++] = gn_http_header_of(name, value);
}

static void respond_plain(struct gn_exchange *x, const struct response *a)
{
    const struct gn_http_headers headers = {.items = a->fields, .len = a->len};
    const char *text = a->status == 304 ? "" : gn_http_reason(a->status);
    gn_exchange_respond(x, a->status, headers, gn_slice_str(text));
}

/* Sends `part` of the file as the response. Takes ownership of `fd`. */
static void respond_file(const struct gn_uv_http_files *files, struct gn_exchange *x, int fd,
                         const struct gn_range *part, const struct response *a)
{
    const struct gn_http_headers headers = {.items = a->fields, .len = a->len};
    if (gn_exchange_start(x, a->status, headers, a->pack ? GN_EXCHANGE_UNKNOWN : part->len)) {
        (void)close(fd);
        gn_exchange_abort(x);
    } else if (x->request.method == GN_HTTP_HEAD || part->len == 0) {
        (void)close(fd);
        gn_exchange_end(x);
    } else if (!a->pack && gn_exchange_file(x, fd, part->first, part->len) == GN_OK) {
        gn_exchange_end(x);
    } else {
        send_through_memory(files, x, fd, part, a->pack);
    }
}

/* A file's validators, with storage for the ETag and Last-Modified values. */
struct validator_fields {
    struct gn_validators v;
    char tag[66]; /* The entity tag, including its quotes. */
    char date[GN_H1_DATE_LEN + 1];
};

static void make_validators(struct validator_fields *n, const struct stat *st, enum gn_encode_coding pack)
{
    const gn_wall_s now = gn_os_clock_wall();
    const gn_wall_s changed = st->st_mtim.tv_sec > 0 ? (gn_wall_s)st->st_mtim.tv_sec : 0;
    const unsigned long long exact =
        (unsigned long long)st->st_mtim.tv_sec * 1000000000ULL + (unsigned long long)st->st_mtim.tv_nsec;
    int len = snprintf(n->tag, sizeof n->tag, "\"%llx-%llx%s%s\"", exact, (unsigned long long)st->st_size,
                       pack ? "-" : "", pack ? gn_encode_name(pack) : "");
    GN_CHECK(len > 2 && (size_t)len < sizeof n->tag);
    n->v = (struct gn_validators){.tag = gn_slice_of(n->tag + 1, (size_t)len - 2),
                                  /* Last-Modified must not be in the future (RFC 9110 section 8.8.2.1). */
                                  .modified = changed < now ? changed : now,
                                  .dated = changed + 1 < now};
    gn_h1_write_date(n->date, n->v.modified);
}

/* Chooses the coding for on-the-fly compression. The file is sent uncompressed for a range request, and for a
 * precondition that names the uncompressed file's entity tag. */
static enum gn_encode_coding choose_coding(const struct stat *st, struct gn_http_headers headers)
{
    struct validator_fields plain;
    make_validators(&plain, st, GN_ENCODE_NONE);
    return gn_http_headers_find(headers, "range") ||
                   gn_conditional_names_tag(headers, "if-match", plain.v.tag, false) ||
                   gn_conditional_names_tag(headers, "if-none-match", plain.v.tag, true)
               ? GN_ENCODE_NONE
               : gn_encode_choose(headers);
}

/* Responds with an opened file. `coding` is the file's existing content coding. Takes ownership of `fd`. */
static void respond_opened(const struct gn_uv_http_files *files, struct gn_exchange *x, const char *path, int fd,
                           const struct stat *st, enum gn_encode_coding coding)
{
    static const unsigned statuses[] = {
        [GN_CONDITION_HOLDS] = 200, [GN_CONDITION_UNCHANGED] = 304, [GN_CONDITION_FAILED] = 412};
    const struct type *type = type_of(path);
    const struct gn_exchange_request *r = &x->request;
    const uint64_t size = (uint64_t)st->st_size;
    bool packs = !coding && files->pack && type->text && size >= COMPRESS_MIN;
    struct response a = {.pack = packs ? choose_coding(st, r->headers) : GN_ENCODE_NONE};
    struct gn_range part = {.len = size};
    struct validator_fields validator_fields;
    char range[GN_CONTENT_RANGE_MAX];
    make_validators(&validator_fields, st, a.pack);
    add_file_field(&a, "ETag", validator_fields.tag);
    add_file_field(&a, "Last-Modified", validator_fields.date);
    add_file_field(&a, "Vary", "Accept-Encoding");
    a.status = statuses[gn_conditional_check(r->method, r->headers, &validator_fields.v)];
    if (a.status == 200)
        a.status = gn_conditional_select(&part, range, r, size, &validator_fields.v);
    if (a.status == 206 || a.status == 416)
        add_file_field(&a, "Content-Range", range);
    if (a.status >= 300) {
        (void)close(fd);
        respond_plain(x, &a);
        return;
    }
    add_file_field(&a, "Content-Type", type->type);
    add_file_field(&a, "Accept-Ranges", "bytes");
    if (coding || a.pack)
        add_file_field(&a, "Content-Encoding", gn_encode_name(coding ? coding : a.pack));
    respond_file(files, x, fd, &part, &a);
}

static bool is_folder(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* Appends part of a request target, percent-encoding the non-ASCII bytes that some clients leave unencoded. */
static void put_ascii(struct gn_writer *w, struct gn_slice text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] > 0x7f)
            gn_uri_encode(w, gn_slice_of(&text.data[i], 1));
        else
            gn_writer_u8(w, text.data[i]);
}

/* Redirects a folder's URL to the same URL with a trailing slash, so that relative links work. Returns false if no
 * such URL can be built. */
static bool respond_with_slash(struct gn_exchange *x)
{
    const struct gn_exchange_request *r = &x->request;
    struct gn_slice path = r->path;
    char to[PATH_MAX];
    struct gn_writer w;
    struct response a = {.status = 301};
    /* A Location that starts with two slashes would name another host. */
    while (path.len > 0 && (path.data[0] == '/' || path.data[0] == '\\'))
        path = gn_slice_of(path.data + 1, path.len - 1);
    if (path.len == 0 || path.data[path.len - 1] == '/')
        /* The application serves this request from a different path than the client requested, so no redirect URL
         * can be built. */
        return false;
    gn_writer_init(&w, (uint8_t *)to, sizeof to - 1);
    gn_writer_u8(&w, '/');
    put_ascii(&w, path);
    gn_writer_u8(&w, '/');
    if (r->query.data) {
        gn_writer_u8(&w, '?');
        put_ascii(&w, r->query);
    }
    if (w.overflow)
        return false;
    to[w.len] = '\0';
    add_file_field(&a, "Location", to);
    respond_plain(x, &a);
    return true;
}

void gn_uv_http_files_answer(const struct gn_uv_http_files *files, struct gn_exchange *x, struct gn_slice path)
{
    static const struct gn_exchange_handler plain = {.on_close = NULL};
    char name[PATH_MAX];
    struct stat st;
    enum gn_encode_coding coding = GN_ENCODE_NONE;
    struct response a = {.status = 404};
    x->handler = &plain;
    if (x->request.method != GN_HTTP_GET && x->request.method != GN_HTTP_HEAD) {
        a.status = 405;
        add_file_field(&a, "Allow", "GET, HEAD");
        respond_plain(x, &a);
        return;
    }
    bool possible = make_path(name, sizeof name, files, path);
    int fd = possible ? open_best(name, sizeof name, x->request.headers, &st, &coding) : -1;
    if (possible && fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
        a.status = 503; /* The file may exist, and caches would keep a 404. */
    if (fd >= 0)
        respond_opened(files, x, name, fd, &st, coding);
    else if (!possible || !is_folder(name) || !respond_with_slash(x))
        respond_plain(x, &a);
}
