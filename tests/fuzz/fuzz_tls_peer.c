/* tests/fuzz/fuzz_tls_peer.c - a peer with valid keys sends any records after a TLS handshake over TCP. The victim must
 * keep a bounded heap.
 *
 * An odd first byte makes the victim a server. Each record is `type u8 | repetitions u8 | padding u8 | length u8 |
 * content`. The record is sent 2^repetitions times, and `padding` times 64 zeros follow its content.
 */
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/minmax.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/tls_pair.h"

#define HEAP_MAX ((size_t)2 << 20U)
#define RECORDS_MAX 600U

enum content_type { CHANGE_CIPHER_SPEC = 20, ALERT, HANDSHAKE, APPLICATION_DATA, HEARTBEAT };

static struct gn_tls_cred *server_cred, *client_cred;

static void add_seeds(enum content_type type, const char *content, size_t len)
{
    for (unsigned is_server = 0; is_server < 2; is_server++) {
        fuzz_seed_put((const uint8_t[]){(uint8_t)is_server, (uint8_t)type, 0, 0, (uint8_t)len}, 5);
        fuzz_seed_put(content, len);
        fuzz_seed_put((const uint8_t[]){APPLICATION_DATA, 2, 1, 1, 'x'}, 5);
        fuzz_seed_end();
    }
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const char *const names[] = {"localhost"};
    const struct gn_alloc *alloc = gn_alloc_default();
    struct gn_tls_cert cert;

    (void)argc, (void)argv;
    GN_CHECK(gn_tls_cert_make(&cert, alloc, names, 1, (gn_wall_s)time(NULL), 30) == GN_OK);
    const struct gn_tls_cred_config server = {.alloc = alloc, .server = true, .certs = &cert, .certs_len = 1};
    const struct gn_tls_cred_config client = {.alloc = alloc, .trust = cert.chain};

    GN_CHECK(gn_tls_cred_new(&server_cred, &server) == GN_OK && gn_tls_cred_new(&client_cred, &client) == GN_OK);
    gn_tls_cert_fini(&cert);
    fuzz_set_cost(10);
    add_seeds(CHANGE_CIPHER_SPEC, "\1", 1);
    add_seeds(ALERT, "\1\0", 2);
    add_seeds(ALERT, "\1\132", 2);
    add_seeds(HANDSHAKE, "\4\0\0\21\0\0\16\20\0\0\0\1\0\0\4data\0\0", 21); /* NewSessionTicket */
    add_seeds(HANDSHAKE, "\15\0\0\13\0\0\10\0\15\0\4\0\2\4\3", 15);        /* CertificateRequest */
    add_seeds(HANDSHAKE, "\30\0\0\1\1", 5);                                /* KeyUpdate */
    add_seeds(APPLICATION_DATA, "", 0);
    add_seeds(HEARTBEAT, "\1\0\1x", 4);
    /* An empty record follows an unfinished message. */
    fuzz_seed_put((const uint8_t[]){1, HANDSHAKE, 0, 0, 5, 4, 0, 1, 0, 1, HANDSHAKE, 0, 0, 0}, 14);
    fuzz_seed_end();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t content[255U * 64U + 64U];
    struct gn_tls_pair p;
    struct gn_reader r;
    unsigned records = 0;

    gn_reader_init(&r, gn_slice_of(data, size));
    const bool is_server = gn_reader_u8(&r) & 1U;
    struct gn_tls_side *peer = is_server ? &p.client : &p.server, *victim = is_server ? &p.server : &p.client;

    gn_tls_pair_begin(&p, server_cred, client_cred, "localhost", gn_slice_of(NULL, 0));
    gn_tls_pair_run(&p);
    const size_t before = fuzz_heap_bytes();

    while (gn_reader_left(&r) >= 4 && records < RECORDS_MAX) {
        const uint8_t type = gn_reader_u8(&r), repetitions = gn_reader_u8(&r), padding = gn_reader_u8(&r);
        const size_t wanted = gn_reader_u8(&r);
        const struct gn_slice start = gn_reader_take(&r, gn_min(wanted, gn_reader_left(&r)));
        const size_t len = gn_min(start.len + (size_t)padding * 64U, sizeof content);

        memset(content, 0, len);
        if (start.len > 0)
            memcpy(content, start.data, start.len);
        for (unsigned i = 0; i < 1U << repetitions % 10U && victim->end == GN_TLS_MORE && peer->end == GN_TLS_MORE;
             i++) {
            gn_tls_pair_forge(peer, type, gn_slice_of(content, len));
            gn_tls_pair_run(&p);
            records++;
        }
    }
    GN_CHECK(fuzz_heap_bytes() <= before + HEAP_MAX);
    gn_tls_pair_end(&p);
    return 0;
}
