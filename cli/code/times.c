/* cli/code/times.c - reads, transfers and sets modification times. */
#include "cli/code/times.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "storage/blob/os_blob_folder.h"

#define PAGE_TIMES 20000U /* A page of this many times fits into one message. */
#define SECOND_NS INT64_C(1000000000)
#define PARENT_BYTES_MAX ((size_t)64 << 20U)

static bool add_folder(struct gn_contents *l, size_t *cap, const char *path, size_t path_len)
{
    char *copy = strndup(path, path_len);
    if (!copy || GN_ARRAY_RESERVE(gn_alloc_default(), &l->entries, cap, l->len + 1U, 16U, SIZE_MAX) != GN_OK) {
        free(copy);
        return false;
    }
    l->entries[l->len++] = (struct gn_contents_entry){.path = copy, .time_ns = GN_CONTENTS_NO_TIME, .is_folder = true};
    return true;
}

/* Appends a folder item itself and its folders that are not empty, because a manifest does not list them. Both sides
 * derive the same order. Beyond PARENT_BYTES_MAX, or if memory runs out, the remaining folders get no time. */
static void add_parent_folders(struct gn_contents *l)
{
    const size_t listed = l->len;
    size_t cap = listed, bytes = 0;
    if ((listed > 0 && !*l->entries[0].path) || !add_folder(l, &cap, "", 0))
        return;
    for (size_t i = 0; i < listed; i++) {
        const char *path = l->entries[i].path, *previous = i > 0 ? l->entries[i - 1U].path : "";
        for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
            const size_t len = (size_t)(slash - path);
            if (strncmp(path, previous, len + 1U) == 0)
                continue;
            bytes += len + sizeof *l->entries;
            if (bytes > PARENT_BYTES_MAX || !add_folder(l, &cap, path, len))
                return;
        }
    }
}

void gn_times_read(struct gn_contents *l, const char *root)
{
    char path[GN_CONTENTS_PATH_MAX];
    struct stat st;
    add_parent_folders(l);
    for (struct gn_contents_entry *e = l->entries; e < l->entries + l->len; e++) {
        gn_contents_path(path, root, e->path);
        /* A received link must keep the time by which later downloads recognize it. */
        if (e->is_link || stat(path, &st) != 0)
            continue;
        const int64_t seconds = st.st_mtim.tv_sec;
        if (seconds > INT64_MIN / SECOND_NS && seconds < INT64_MAX / SECOND_NS)
            e->time_ns = seconds * SECOND_NS + st.st_mtim.tv_nsec;
    }
}

json_t *gn_times_encode(const struct gn_contents_entry *entry)
{
    return entry && entry->time_ns != GN_CONTENTS_NO_TIME ? json_integer(entry->time_ns) : json_null();
}

int64_t gn_times_decode(const json_t *value)
{
    return json_is_integer(value) ? json_integer_value(value) : GN_CONTENTS_NO_TIME;
}

int gn_times_respond(struct gn_temp_node *t, const json_t *request, const struct gn_contents *listings, size_t len)
{
    const uint64_t item = (uint64_t)json_integer_value(json_object_get(request, "item"));
    const uint64_t first = (uint64_t)json_integer_value(json_object_get(request, "first"));
    json_t *times = json_array();
    for (uint64_t i = first; item < len && i < listings[item].len && i - first < PAGE_TIMES; i++)
        if (json_array_append_new(times, gn_times_encode(&listings[item].entries[i])) != 0)
            break;
    return gn_temp_node_send(t, json_pack("{s:s,s:o}", "type", "times", "times", times));
}

int gn_times_request(struct gn_contents *l, struct gn_temp_node *t, size_t item)
{
    int code = GN_EXIT_DONE;
    add_parent_folders(l);
    for (size_t at = 0, count = 1; !code && at < l->len && count > 0;) {
        json_t *response = NULL;
        code = gn_temp_node_send(
            t, json_pack("{s:s,s:I,s:I}", "type", "get_times", "item", (json_int_t)item, "first", (json_int_t)at));
        code = code ? code : gn_temp_node_expect(t, &response, "times");
        const json_t *times = json_object_get(response, "times");
        for (count = 0; count < json_array_size(times) && at < l->len; count++)
            l->entries[at++].time_ns = gn_times_decode(json_array_get(times, count));
        json_decref(response);
    }
    return code;
}

static bool set_time(const char *path, size_t root_len, int64_t time_ns)
{
    const int64_t rest = time_ns % SECOND_NS, seconds = time_ns / SECOND_NS - (rest < 0);
    const struct timespec times[2] = {
        {.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)seconds, .tv_nsec = (long)(rest < 0 ? rest + SECOND_NS : rest)}};
    int folder = -1;
    if (times[1].tv_sec != seconds || gn_blob_folder_open(&folder, path, root_len, false))
        return false;
    const bool done = utimensat(folder, gn_blob_folder_name(path), times, AT_SYMLINK_NOFOLLOW) == 0;
    (void)close(folder);
    return done;
}

bool gn_times_apply(const struct gn_contents *l, struct gn_temp_node *t, const char *root)
{
    char path[GN_CONTENTS_PATH_MAX];
    bool all = true;
    for (size_t i = 0; i < l->len; i++) {
        const struct gn_contents_entry *e = &l->entries[i];
        gn_contents_path(path, root, e->path);
        if (!e->is_link && e->time_ns != GN_CONTENTS_NO_TIME &&
            !set_time(path, *e->path ? strlen(root) : 0, e->time_ns))
            all = false;
        (void)gn_temp_node_yield(t);
    }
    return all;
}
