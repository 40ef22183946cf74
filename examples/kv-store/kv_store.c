/* examples/kv-store/kv_store.c - a distributed key-value store in one program: kv-store FOLDER [TICKET]
 *
 * The first process makes a space and prints a ticket; start others with it, here or elsewhere. Each has a node of its
 * own inside, holds everything in its folder, and takes commands from stdin: put KEY VALUE, get KEY, del KEY, list.
 * Stop one, cut its cable, write on all: when they meet again they hold the same.
 */
#include <limits.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_file.h"
#include "node/spaces/spaces.h"
#include "storage/store/mem_store.h"

struct store {
    uv_loop_t loop;
    struct gn_uv_udp_pool *pool;
    struct gn_store *records; /* what the node holds for the DHT: in memory, it is not ours */
    struct gn_host *host;
    struct gn_spaces *spaces;
    struct gn_id space;
    uv_pipe_t input;
    char line[70000];
    size_t line_len;
};

/* ---- asking: a call of rpc/api/api.h, answered by printing ---- */

struct question {
    struct gn_api_call call;
    struct store *store;
    void (*print)(struct store *s, const void *result);
};

static void on_answer(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct question *q = call->asker;
    if (err)
        (void)printf("error: %s\n", detail ? detail : gn_err_text(err));
    else
        q->print(q->store, result);
    (void)fflush(stdout);
    free(q);
}

static struct gn_api_call *new_question(struct store *s, void (*print)(struct store *s, const void *result))
{
    struct question *q = calloc(1, sizeof *q);
    if (!q)
        abort();
    q->store = s;
    q->print = print;
    q->call = (struct gn_api_call){.finish = on_answer, .asker = q};
    return &q->call;
}

static void print_version(struct store *s, const void *result)
{
    (void)s;
    (void)printf("ok %llu\n", (unsigned long long)((const struct gn_api_kv_value *)result)->version);
}

static void print_value(struct store *s, const void *result)
{
    const struct gn_slice value = ((const struct gn_api_kv_value *)result)->value;
    (void)s;
    (void)printf("= %.*s\n", (int)value.len, (const char *)value.data);
}

static void print_keys(struct store *s, const void *result)
{
    const struct gn_api_kv_entries *entries = result;
    (void)s;
    for (size_t i = 0; i < entries->len; i++)
        (void)printf("%.*s ", (int)entries->items[i].key.len, (const char *)entries->items[i].key.data);
    (void)printf("(%zu keys%s)\n", entries->len, entries->more ? " and more" : "");
}

static void print_ticket(struct store *s, const void *result)
{
    (void)s;
    (void)printf("ticket %s\n", ((const struct gn_api_ticket *)result)->text);
}

static void take_space(struct store *s, const void *result)
{
    s->space = ((const struct gn_api_space *)result)->id;
    const struct gn_api_space_export req = {.space = s->space, .right = GN_API_SPACE_WRITE, .name = "a friend"};
    if (strcmp(((const struct gn_api_space *)result)->role, "owner") == 0)
        gn_spaces_export(s->spaces, new_question(s, print_ticket), &req);
    else
        (void)printf("joined\n");
}

/* After a restart the space is in the folder. */
static void find_space(struct store *s, const void *result)
{
    const struct gn_api_spaces *spaces = result;
    if (spaces->len > 0)
        take_space(s, &spaces->items[0]);
}

/* ---- commands ---- */

static void run_line(struct store *s, char *line)
{
    const char *command = strsep(&line, " "), *key = strsep(&line, " ");
    const struct gn_slice name = gn_slice_str(key ? key : "");
    const struct gn_api_kv_write write = {.space = s->space, .key = name, .value = gn_slice_str(line ? line : "")};
    if (strcmp(command, "list") == 0)
        gn_spaces_list(s->spaces, new_question(s, print_keys),
                       &(struct gn_api_kv_list){.space = s->space, .prefix = name, .limit = 1000});
    else if (key && strcmp(command, "put") == 0)
        gn_spaces_write(s->spaces, new_question(s, print_version), &write, false);
    else if (key && strcmp(command, "del") == 0)
        gn_spaces_write(s->spaces, new_question(s, print_version),
                        &(struct gn_api_kv_write){.space = s->space, .key = name}, true);
    else if (key && strcmp(command, "get") == 0)
        gn_spaces_get(s->spaces, new_question(s, print_value), &(struct gn_api_kv_key){.space = s->space, .key = name});
    else
        (void)printf("error: put KEY VALUE, get KEY, del KEY, list [PREFIX]\n");
}

static void on_host_closed(void *data)
{
    gn_uv_udp_pool_close(((struct store *)data)->pool);
}

static void on_spaces_closed(void *data)
{
    gn_host_close(((struct store *)data)->host, on_host_closed, data);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct store *s = handle->data;
    (void)suggested;
    *buf = uv_buf_init(s->line + s->line_len, (unsigned)(sizeof s->line - 1 - s->line_len));
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct store *s = stream->data;
    (void)buf;
    if (n < 0) { /* the end of the input is the end of the program */
        uv_close((uv_handle_t *)stream, NULL);
        gn_spaces_close(s->spaces, on_spaces_closed, s);
        return;
    }
    s->line_len += (size_t)n;
    for (char *end; (end = memchr(s->line, '\n', s->line_len));) {
        const size_t len = (size_t)(end - s->line) + 1;
        *end = '\0';
        run_line(s, s->line);
        s->line_len -= len;
        memmove(s->line, end + 1, s->line_len);
    }
    (void)fflush(stdout);
}

/* ---- a node ---- */

/* The identity stays in the folder, so that others know this node again. */
static enum gn_err load_seed(uint8_t seed[32], const char *folder)
{
    char path[PATH_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;
    (void)snprintf(path, sizeof path, "%s/seed", folder);
    if (gn_os_file_read(gn_alloc_default(), &bytes, &len, path, 32) == GN_OK && len == 32) {
        memcpy(seed, bytes, 32);
        gn_alloc_free(gn_alloc_default(), bytes);
        return GN_OK;
    }
    randombytes_buf(seed, 32);
    return gn_os_file_write(path, seed, 32, 0600);
}

static enum gn_err open_node(struct store *s, const char *folder)
{
    struct gn_addr listen;
    char path[PATH_MAX], why[GN_LMDB_STORE_WHY_MAX] = "";
    struct gn_host_config host = {.loop = &s->loop,
                                  .alloc = gn_alloc_default(),
                                  .listen = &listen,
                                  .listen_len = 1,
                                  .links = true,
                                  .overlay = {.allow_private = true}};
    enum gn_err err = gn_addr_parse(&listen, "0.0.0.0:0", 9);
    if (!err)
        err = load_seed(host.identity_seed, folder);
    if (!err)
        err = gn_uv_udp_pool_new(&s->pool, &s->loop, gn_alloc_default());
    if (!err)
        err = gn_mem_store_new(&s->records, gn_alloc_default(), 1U << 20U);
    host.pool = s->pool;
    host.store = s->records;
    if (!err)
        err = gn_host_new(&s->host, NULL, &host);
    (void)snprintf(path, sizeof path, "%s/spaces", folder);
    const struct gn_spaces_config spaces = {
        .loop = &s->loop, .host = s->host, .alloc = gn_alloc_default(), .path = path, .limit_bytes = 1U << 30U};
    if (!err)
        err = gn_spaces_new(&s->spaces, why, &spaces);
    if (err)
        (void)fprintf(stderr, "kv_store: %s: %s\n", folder, *why ? why : gn_err_text(err));
    return err;
}

int main(int argc, char **argv)
{
    static struct store s;
    if (argc < 2 || sodium_init() < 0 || uv_loop_init(&s.loop) != 0) {
        (void)fprintf(stderr, "use: kv-store FOLDER [TICKET]\n");
        return 2;
    }
    (void)mkdir(argv[1], 0700);
    if (open_node(&s, argv[1]))
        return 1;
    gn_spaces_all(s.spaces, new_question(&s, find_space));
    if (gn_id_is_zero(&s.space) && argc > 2)
        gn_spaces_join(s.spaces, new_question(&s, take_space), &(struct gn_api_space_join){.ticket = argv[2]});
    else if (gn_id_is_zero(&s.space))
        gn_spaces_make(s.spaces, new_question(&s, take_space), &(struct gn_api_space_new){.is_public = false});
    (void)uv_pipe_init(&s.loop, &s.input, 0);
    s.input.data = &s;
    if (uv_pipe_open(&s.input, STDIN_FILENO) != 0 || uv_read_start((uv_stream_t *)&s.input, on_alloc, on_read) != 0)
        return 1;
    (void)uv_run(&s.loop, UV_RUN_DEFAULT);
    gn_store_close(s.records);
    return uv_loop_close(&s.loop) == 0 ? 0 : 1;
}
