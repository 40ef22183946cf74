/* tests/unit/transport/http/test_uv_http_lookup.c - the client resolves names with a mock of the system's resolver. */
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/client/uv_http_lookup.h"

static uv_sem_t entered, released, freed;

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

/* The names known.test and silent.test are 127.0.0.1. The lookups of silent.test and of names that start with "slow"
 * block until the test releases them. */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    static struct sockaddr_in addr;
    static struct addrinfo info = {.ai_addr = (struct sockaddr *)&addr, .ai_addrlen = sizeof addr};
    (void)service;
    (void)hints;
    if (strcmp(host, "unknown.test") == 0)
        return EAI_NONAME;
    if (strncmp(host, "slow", 4) == 0) {
        uv_sem_post(&entered);
        uv_sem_wait(&released);
        return EAI_NONAME;
    }
    if (strcmp(host, "silent.test") == 0) {
        uv_sem_post(&entered);
        uv_sem_wait(&released);
    }
    *out = &info;
    return uv_ip4_addr("127.0.0.1", 0, &addr);
}

void freeaddrinfo(struct addrinfo *info)
{
    (void)info;
    uv_sem_post(&freed);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

static void request_from(struct gn_client_rig *r, struct gn_client_got *got, const char *host)
{
    char url[64];
    (void)snprintf(url, sizeof url, "http://%s:%u/", host, r->addr.port);
    assert_int_equal(gn_client_rig_ask(r, got, &(struct gn_http_request){.url = url, .tries_max = 1}), GN_OK);
}

static bool has_entered(void *data)
{
    bool *seen = data;
    *seen = *seen || uv_sem_trywait(&entered) == 0;
    return *seen;
}

static void a_silent_lookup_delays_neither_other_requests_nor_the_close(void **state)
{
    static struct gn_client_rig r;
    struct gn_client_got silent = {0}, known = {0}, unknown = {0};
    bool seen = false;
    (void)state;
    gn_client_rig_begin(&r, NULL);
    request_from(&r, &silent, "silent.test");
    assert_true(gn_http_peer_run(&r.loop, has_entered, &seen));

    request_from(&r, &unknown, "unknown.test");
    assert_int_equal(gn_client_rig_wait(&r, &unknown), GN_E_UNREACHABLE);
    assert_non_null(strstr(unknown.why, gai_strerror(EAI_NONAME)));

    request_from(&r, &known, "known.test");
    struct gn_http_peer *server = gn_client_rig_accept(&r);
    assert_true(gn_http_peer_expect(server, "Host: known.test"));
    assert_true(gn_http_peer_say(server, "HTTP/1.1 204 No Content\r\n\r\n"));
    assert_int_equal(gn_client_rig_wait(&r, &known), GN_OK);
    uv_sem_wait(&freed);

    gn_client_rig_finish(&r); /* This frees the client and closes the loop while the lookup is still blocked. */
    assert_int_equal(silent.err, GN_E_CANCELLED);
    uv_sem_post(&released);
    uv_sem_wait(&freed);
}

static void count_missing_name(void *count, const struct addrinfo *results, int status)
{
    assert_null(results);
    *(unsigned *)count += status == EAI_NONAME;
}

static void lookups_of_one_name_share_a_thread_and_further_names_wait(void **state)
{
    enum { NAMES = GN_HTTP_RESOLVER_THREADS + 2 };
    struct gn_http_resolver *resolver = NULL;
    struct gn_http_lookup *lookups[2 * NAMES];
    unsigned missing = 0;
    uv_loop_t loop;
    char host[32];
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    for (unsigned i = 0; i < 2 * NAMES; i++) {
        (void)snprintf(host, sizeof host, "slow%u.test", i / 2);
        assert_int_equal(gn_http_lookup_start(&lookups[i], &resolver, &loop, host, count_missing_name, &missing),
                         GN_OK);
    }
    for (unsigned i = 0; i < GN_HTTP_RESOLVER_THREADS; i++)
        uv_sem_wait(&entered);
    for (unsigned i = 2 * NAMES - 3; i < 2 * NAMES; i++) /* Only the last name loses both of its lookups. */
        gn_http_lookup_abandon(lookups[i]);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_not_equal(uv_sem_trywait(&entered), 0);

    for (unsigned i = 0; i < NAMES - 1; i++)
        uv_sem_post(&released);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(missing, 2 * NAMES - 3);
    assert_int_equal(uv_sem_trywait(&entered), 0);
    assert_int_not_equal(uv_sem_trywait(&entered), 0);
    gn_http_resolver_release(resolver);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_lookup_delays_neither_other_requests_nor_the_close),
        cmocka_unit_test(lookups_of_one_name_share_a_thread_and_further_names_wait),
    };
    if (uv_sem_init(&entered, 0) || uv_sem_init(&released, 0) || uv_sem_init(&freed, 0))
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
