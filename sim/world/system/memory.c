/* sim/world/system/memory.c - replaces the calls with which a node allocates memory and creates library objects.
 *
 * The libraries' own calls of malloc are not tracked, because some of them create state that all nodes share. */
#include "sim/world/system/memory.h"

#include <gnutls/gnutls.h>
#include <jansson.h>
#include <lmdb.h>
#include <malloc.h>
#include <ngtcp2/ngtcp2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/check.h"
#include "base/map.h"

#define LARGE_BLOCK 131072

REAL(void *, calloc, (size_t count, size_t size));
REAL(void *, realloc, (void *p, size_t size));
REAL(void, free, (void *p));

/* The resources are released in this order, because an object can refer to those of the later kinds. */
enum kind { CONNECTION, SESSION, CREDENTIALS, PRIORITIES, TRANSACTION, DATABASE, MAPPING, BLOCK, KINDS };

struct resource {
    uint32_t machine;
    size_t size; /* The length of a mapping. */
};

static struct gn_map resources[KINDS]; /* The keys are addresses. */
static bool is_tracking;

static void *lasting_calloc(void *context, size_t count, size_t size)
{
    (void)context;
    return real_calloc(count, size);
}

static void *lasting_realloc(void *context, void *p, size_t size)
{
    (void)context;
    return real_realloc(p, size);
}

static void lasting_free(void *context, void *p)
{
    (void)context;
    real_free(p);
}

const struct gn_alloc lasting_alloc = {.calloc = lasting_calloc, .realloc = lasting_realloc, .free = lasting_free};

static void *own(enum kind kind, void *p, size_t size)
{
    if (p && is_tracking && machine_current())
        GN_CHECK(gn_map_set(&resources[kind], &p, &(struct resource){machine_current()->index, size}) == GN_OK);
    return p;
}

static bool disown(enum kind kind, void *p)
{
    return p && is_tracking && gn_map_remove(&resources[kind], &p);
}

/* ---- The C library ---- */

WRAP(void *, malloc, (size_t size))
{
    return own(BLOCK, real_malloc(size), 0);
}

WRAP(void *, calloc, (size_t count, size_t size))
{
    return own(BLOCK, real_calloc(count, size), 0);
}

WRAP(char *, strdup, (const char *text))
{
    return own(BLOCK, real_strdup(text), 0);
}

WRAP(void *, realloc, (void *p, size_t size))
{
    return !p || disown(BLOCK, p) ? own(BLOCK, real_realloc(p, size), 0) : real_realloc(p, size);
}

WRAP(void, free, (void *p))
{
    disown(BLOCK, p);
    real_free(p);
}

WRAP(void *, mmap, (void *at, size_t len, int protection, int flags, int fd, off_t offset))
{
    void *p = real_mmap(at, len, protection, flags, fd, offset);
    return p == MAP_FAILED ? p : own(MAPPING, p, len);
}

WRAP(int, munmap, (void *p, size_t len))
{
    disown(MAPPING, p);
    return real_munmap(p, len);
}

/* ---- The other libraries ---- */

/* Completes a call that has stored a new object in *out if `rc` is 0. */
static int own_result(enum kind kind, void *out, int rc)
{
    if (rc == 0)
        own(kind, *(void **)out, 0);
    return rc;
}

/* Every QUIC connection gets its TLS session immediately after its creation. */
WRAP(void, ngtcp2_conn_set_tls_native_handle, (ngtcp2_conn * connection, void *session))
{
    real_ngtcp2_conn_set_tls_native_handle(own(CONNECTION, connection, 0), session);
}

WRAP(int, gnutls_init, (gnutls_session_t * out, unsigned flags))
{
    return own_result(SESSION, out, real_gnutls_init(out, flags));
}

WRAP(int, gnutls_certificate_allocate_credentials, (gnutls_certificate_credentials_t * out))
{
    return own_result(CREDENTIALS, out, real_gnutls_certificate_allocate_credentials(out));
}

WRAP(int, gnutls_priority_init, (gnutls_priority_t * out, const char *text, const char **error))
{
    return own_result(PRIORITIES, out, real_gnutls_priority_init(out, text, error));
}

WRAP(int, mdb_env_create, (MDB_env * *out))
{
    return own_result(DATABASE, out, real_mdb_env_create(out));
}

/* A nested transaction ends with its parent. */
WRAP(int, mdb_txn_begin, (MDB_env * env, MDB_txn *parent, unsigned flags, MDB_txn **out))
{
    const int rc = real_mdb_txn_begin(env, parent, flags, out);
    return parent ? rc : own_result(TRANSACTION, out, rc);
}

WRAP(void, ngtcp2_conn_del, (void *object))
{
    disown(CONNECTION, object);
    real_ngtcp2_conn_del(object);
}

WRAP(void, gnutls_deinit, (void *object))
{
    disown(SESSION, object);
    real_gnutls_deinit(object);
}

WRAP(void, gnutls_certificate_free_credentials, (void *object))
{
    disown(CREDENTIALS, object);
    real_gnutls_certificate_free_credentials(object);
}

WRAP(void, gnutls_priority_deinit, (void *object))
{
    disown(PRIORITIES, object);
    real_gnutls_priority_deinit(object);
}

WRAP(int, mdb_txn_commit, (void *object))
{
    disown(TRANSACTION, object);
    return real_mdb_txn_commit(object);
}

WRAP(void, mdb_txn_abort, (void *object))
{
    disown(TRANSACTION, object);
    real_mdb_txn_abort(object);
}

WRAP(void, mdb_env_close, (void *object))
{
    disown(DATABASE, object);
    real_mdb_env_close(object);
}

/* ---- The interface ---- */

void memory_start_tracking(void)
{
    for (enum kind kind = 0; kind < KINDS; kind++)
        gn_map_init(&resources[kind], &lasting_alloc, sizeof(void *), sizeof(struct resource), 0);
    json_set_alloc_funcs(wrap_malloc, wrap_free);
    mallopt(M_MMAP_THRESHOLD, LARGE_BLOCK); /* The unused pages of a restarted node's buffers then stay unallocated. */
    is_tracking = true;
}

void memory_release(const struct machine *m)
{
    static void (*const destroy[KINDS])(void *) = {[CONNECTION] = wrap_ngtcp2_conn_del,
                                                   [SESSION] = wrap_gnutls_deinit,
                                                   [CREDENTIALS] = wrap_gnutls_certificate_free_credentials,
                                                   [PRIORITIES] = wrap_gnutls_priority_deinit,
                                                   [TRANSACTION] = wrap_mdb_txn_abort,
                                                   [DATABASE] = wrap_mdb_env_close,
                                                   [BLOCK] = wrap_free};
    for (enum kind kind = 0; is_tracking && kind < KINDS; kind++) {
        const void *key = NULL;
        void *value = NULL, *p = NULL;
        for (uint32_t cursor = 0; gn_map_next(&resources[kind], &cursor, &key, &value);) {
            const struct resource *r = value;
            memcpy(&p, key, sizeof p);
            if (r->machine == m->index && kind == MAPPING)
                wrap_munmap(p, r->size);
            else if (r->machine == m->index)
                destroy[kind](p);
        }
    }
}
