/* node/peer/calls.c - the blocking calls of the embedded peer: join, put, get, share, fetch and publish. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/peer/state.h"

_Static_assert(GN_PEER_KEY_MAX == GN_ID_TEXT_LEN + 1U, "a key buffer must hold the text of an id");
_Static_assert(GN_PEER_ADDRESS_MAX >= GN_CONTACT_TEXT_MAX, "an address buffer must hold the text of a contact");

/* ---- Joining the network ---- */

static void begin_join(struct gn_peer_request *q)
{
    const struct gn_api_connect request = {.address = q->request, .timeout_s = q->peer->join_timeout_s};
    gn_api_peer_connect(q->peer->node, &q->call, &request);
}

enum gn_err gn_peer_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *address)
{
    struct gn_peer_request q = {.begin = begin_join, .request = address};
    const enum gn_err err = gn_peer_query(peer, &q);
    return gn_peer_explain(why, err, "cannot join through", address, q.detail);
}

static void copy_address(struct gn_peer_request *q)
{
    const struct gn_host *host = q->peer->node->host;
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    char text[GN_CONTACT_TEXT_MAX];
    if (gn_host_addrs(host, addrs) == 0)
        (void)gn_host_listen(host, addrs);
    gn_contact_print(text, &(struct gn_contact){.id = *gn_host_id(host), .addr = addrs[0]});
    (void)snprintf(q->output, GN_PEER_ADDRESS_MAX, "%s", text);
    gn_api_done(&q->call, NULL);
}

enum gn_err gn_peer_address(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char address[GN_PEER_ADDRESS_MAX])
{
    struct gn_peer_request q = {.begin = copy_address, .output = address};
    const enum gn_err err = gn_peer_query(peer, &q);
    return gn_peer_explain(why, err, "cannot get this peer's address", "", q.detail);
}

/* ---- Values ---------------------------------------------------------------------------------------------------- */

static void begin_put(struct gn_peer_request *q)
{
    gn_api_record_put(q->peer->node, &q->call, q->request);
}

static enum gn_err copy_stored_key(struct gn_peer_request *q, const void *result)
{
    gn_id_print(q->output, &((const struct gn_api_stored *)result)->key);
    return GN_OK;
}

enum gn_err gn_peer_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char key[GN_PEER_KEY_MAX], const void *value,
                        size_t len)
{
    const struct gn_api_record_put request = {.value = gn_slice_of(value, len)};
    struct gn_peer_request q = {.begin = begin_put, .on_result = copy_stored_key, .request = &request, .output = key};
    const enum gn_err err = gn_peer_query(peer, &q);
    return gn_peer_explain(why, err, "cannot put the value", "", q.detail);
}

struct value {
    char *bytes;
    size_t len;
};

static void begin_get(struct gn_peer_request *q)
{
    gn_api_record_get(q->peer->node, &q->call, q->request);
}

static enum gn_err copy_value(struct gn_peer_request *q, const void *result)
{
    const struct gn_slice from = ((const struct gn_api_record *)result)->value;
    struct value *to = q->output;
    to->bytes = malloc(from.len + 1U);
    if (!to->bytes) {
        (void)snprintf(q->detail, sizeof q->detail, "%s", gn_err_text(GN_E_NO_MEMORY));
        return GN_E_NO_MEMORY;
    }
    if (from.len > 0)
        memcpy(to->bytes, from.data, from.len);
    to->bytes[from.len] = '\0';
    to->len = from.len;
    return GN_OK;
}

enum gn_err gn_peer_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **value, size_t *len, const char *key)
{
    struct gn_id id;
    struct value found = {0};
    struct gn_peer_request q = {.begin = begin_get, .on_result = copy_value, .request = &id, .output = &found};
    enum gn_err err = gn_id_parse(&id, key, strlen(key));
    if (err)
        (void)snprintf(q.detail, sizeof q.detail, "invalid key: expected 52 letters and digits");
    else
        err = gn_peer_query(peer, &q);
    *value = found.bytes;
    *len = found.len;
    return gn_peer_explain(why, err, "cannot get", key, q.detail);
}

/* ---- Files ----------------------------------------------------------------------------------------------------- */

/* Makes `path` absolute, because the node's API accepts only absolute paths. */
static enum gn_err make_absolute(char out[PATH_MAX], struct gn_peer_request *q, const char *path)
{
    char folder[PATH_MAX] = "";
    int len = -1;
    if (path[0] == '/' || getcwd(folder, sizeof folder))
        len = snprintf(out, PATH_MAX, "%s%s%s", folder, *folder ? "/" : "", path);
    if (*path && len > 0 && len < PATH_MAX)
        return GN_OK;
    (void)snprintf(q->detail, sizeof q->detail,
                   "invalid path: it is empty or too long, or the current directory is inaccessible");
    return GN_E_INVALID;
}

static void begin_share(struct gn_peer_request *q)
{
    gn_api_share(q->peer->node, &q->call, q->request);
}

static enum gn_err copy_link(struct gn_peer_request *q, const void *result)
{
    const struct gn_api_file *file = result;
    char **link = q->output;
    *link = file->link ? strdup(file->link) : NULL;
    if (*link)
        return GN_OK;
    const enum gn_err err = file->link ? GN_E_NO_MEMORY : GN_E_CHANGED;
    (void)snprintf(q->detail, sizeof q->detail, "%s", gn_err_text(err));
    return err;
}

enum gn_err gn_peer_share(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **link, const char *path)
{
    char full[PATH_MAX];
    const struct gn_api_share request = {.path = full};
    struct gn_peer_request q = {.begin = begin_share, .on_result = copy_link, .request = &request, .output = link};
    *link = NULL;
    enum gn_err err = make_absolute(full, &q, path);
    if (!err)
        err = gn_peer_query(peer, &q);
    return gn_peer_explain(why, err, "cannot share", path, q.detail);
}

/* The state of gn_peer_fetch. The call `begin` starts the transfer, and the request `parent` then watches the
 * transfer until it ends. */
struct fetch_state {
    struct gn_api_fetch request;
    struct gn_api_call begin;
    struct gn_peer_request *parent;
    uint64_t id, have;
    gn_time_us progress_at; /* When the transfer last received data. */
    bool timed_out;
    char stall_reason[GN_API_DETAIL_MAX]; /* The latest reason why the transfer is not progressing. */
};

static void on_begun(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct fetch_state *f = call->asker;
    struct gn_peer_request *q = f->parent;
    if (err) {
        gn_api_fail(&q->call, err, detail);
        return;
    }
    f->id = ((const struct gn_api_transfer *)result)->id;
    f->progress_at = gn_os_clock_now();
    gn_files_api_transfer_watch(q->peer->node->files, &q->call, f->id);
}

static void begin_fetch(struct gn_peer_request *q)
{
    struct fetch_state *f = q->output;
    f->begin = (struct gn_api_call){.finish = on_begun, .asker = f};
    gn_api_fetch(q->peer->node, &f->begin, &f->request);
}

static void note_fetch_progress(struct gn_peer_request *q, const void *part)
{
    const struct gn_api_transfer *t = part;
    struct fetch_state *f = q->output;
    const gn_time_us now = gn_os_clock_now();
    (void)snprintf(f->stall_reason, sizeof f->stall_reason, "%s",
                   t->detail ? t->detail : "no provider is sending data");
    if (t->have != f->have)
        f->progress_at = now;
    f->have = t->have;
    if (f->timed_out || gn_time_sub(now, f->progress_at) < q->peer->fetch_timeout)
        return;
    f->timed_out = true;
    gn_peer_stop_soon(q);
}

static void on_stopped(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)err;
    (void)detail;
    (void)result;
    free(call);
}

/* Cancels the transfer. The call is allocated on the heap because the cancellation also finishes `q`, which is then
 * freed. */
static void stop_fetch(struct gn_peer_request *q)
{
    struct gn_api_call *call = calloc(1, sizeof *call);
    if (!call)
        return;
    call->finish = on_stopped;
    gn_files_api_transfer_cancel(q->peer->node->files, call, ((const struct fetch_state *)q->output)->id);
}

static enum gn_err check_fetch_end(struct gn_peer_request *q, const void *result)
{
    const struct gn_api_transfer *t = result;
    const struct fetch_state *f = q->output;
    if (strcmp(t->state, "done") == 0)
        return GN_OK;
    const enum gn_err err = f->timed_out ? GN_E_TIMEOUT : t->err ? t->err : GN_E_CANCELLED;
    (void)snprintf(q->detail, sizeof q->detail, "%s",
                   f->timed_out ? f->stall_reason
                   : t->detail  ? t->detail
                                : gn_err_text(err));
    return err;
}

enum gn_err gn_peer_fetch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *link, const char *path)
{
    char full[PATH_MAX];
    struct fetch_state f = {.request = {.link = link, .path = full}};
    struct gn_peer_request q = {.begin = begin_fetch,
                                .on_result = check_fetch_end,
                                .part = note_fetch_progress,
                                .stop = stop_fetch,
                                .output = &f};
    f.parent = &q;
    enum gn_err err = make_absolute(full, &q, path);
    if (!err)
        err = gn_peer_query(peer, &q);
    return gn_peer_explain(why, err, "cannot fetch", link, q.detail);
}

/* ---- Topics ---------------------------------------------------------------------------------------------------- */

static void begin_publish(struct gn_peer_request *q)
{
    gn_api_topic_publish(q->peer->node, &q->call, q->request);
}

enum gn_err gn_peer_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic, const void *data,
                            size_t len)
{
    const struct gn_api_publish request = {.topic = gn_slice_str(topic), .data = gn_slice_of(data, len)};
    struct gn_peer_request q = {.begin = begin_publish, .request = &request};
    enum gn_err err = gn_peer_check_topic(&q, topic);
    if (!err)
        err = gn_peer_query(peer, &q);
    return gn_peer_explain(why, err, "cannot publish to", topic, q.detail);
}
