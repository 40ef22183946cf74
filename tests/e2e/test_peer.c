/* tests/e2e/test_peer.c - peers inside of a program (include/ghostnet/peer.h): two in one process, and what goes wrong.
 *
 * examples.py has the third case: a peer and a real `ghostnet run`.
 */
#include <ghostnet/ghostnet.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/support/gn_cmocka.h"

#define FOREIGN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

struct rig {
    char folder[64];
    struct gn_peer *one, *two;
    char why[GN_PEER_WHY_MAX];
    _Atomic unsigned fetching; /* The number of threads that have started a fetch. */
};

static const char *path(const struct rig *r, const char *name)
{
    static char out[4][128];
    static unsigned next;
    char *text = out[next++ % 4];
    (void)snprintf(text, sizeof out[0], "%s/%s", r->folder, name);
    return text;
}

static enum gn_err open_peer(struct rig *r, struct gn_peer **out, const char *name, const char *listen)
{
    struct gn_peer_config config;
    gn_peer_config_init(&config);
    config.data_dir = path(r, name);
    config.listen = listen;
    config.join_timeout_s = 1;
    config.fetch_timeout_s = 1;
    return gn_peer_new(out, r->why, &config);
}

static void begin(struct rig *r)
{
    memset(r, 0, sizeof *r);
    (void)snprintf(r->folder, sizeof r->folder, "/tmp/gn-peer-XXXXXX");
    assert_non_null(mkdtemp(r->folder));
    assert_int_equal(open_peer(r, &r->one, "one", "127.0.0.1:0"), GN_OK);
}

static void join_second(struct rig *r)
{
    char address[GN_PEER_ADDRESS_MAX];
    assert_int_equal(open_peer(r, &r->two, "two", "127.0.0.1:0"), GN_OK);
    assert_int_equal(gn_peer_address(r->one, r->why, address), GN_OK);
    assert_int_equal(gn_peer_join(r->two, r->why, address), GN_OK);
    assert_string_equal(r->why, "");
}

static void end(struct rig *r)
{
    char command[96];
    assert_int_equal(gn_peer_close(r->two), GN_OK);
    assert_int_equal(gn_peer_close(r->one), GN_OK);
    (void)snprintf(command, sizeof command, "rm -r %s", r->folder);
    assert_int_equal(system(command), 0);
}

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(name, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void many_keys_are_read_into_one_block(void **state)
{
    enum { KEYS = 2500, LONG = 60000 };
    static const char *keys[KEYS];
    static char value[LONG] = "long";
    struct gn_peer_entry **entries = NULL;
    struct rig r;
    (void)state;
    begin(&r);
    assert_int_equal(gn_peer_kv_put(r.one, r.why, NULL, "long", value, LONG), GN_OK);
    assert_int_equal(gn_peer_kv_put(r.one, r.why, NULL, "empty", "", 0), GN_OK);
    for (size_t i = 0; i < KEYS; i++)
        keys[i] = i % 100 == 99 ? "long" : i % 2 ? "empty" : "missing";
    assert_int_equal(gn_peer_kv_get_many(r.one, r.why, &entries, NULL, keys, KEYS), GN_OK);
    for (size_t i = 0; i < KEYS; i += 2) {
        const bool is_long = (i + 1) % 100 == 99;
        assert_null(entries[i]);
        assert_string_equal(entries[i + 1]->key, keys[i + 1]);
        assert_string_equal(entries[i + 1]->value, is_long ? "long" : "");
        assert_int_equal(entries[i + 1]->len, is_long ? LONG : 0);
    }
    free(entries);
    assert_int_equal(gn_peer_kv_get_many(r.one, r.why, &entries, NULL, NULL, 0), GN_OK);
    free(entries);
    assert_int_equal(gn_peer_kv_get_many(r.one, r.why, &entries, "own", keys, 1), GN_E_INVALID);
    assert_int_equal(gn_peer_kv_get_many(r.one, r.why, &entries, NULL, keys, 1000001), GN_E_LIMIT);
    keys[KEYS - 1] = NULL;
    assert_int_equal(gn_peer_kv_get_many(r.one, r.why, &entries, NULL, keys, KEYS), GN_E_INVALID);
    assert_null(entries);
    end(&r);
}

/* ---- Two in one process ---------------------------------------------------------------------------------------- */

static void values_and_files_go_from_one_peer_to_the_other(void **state)
{
    struct rig r;
    char key[GN_PEER_KEY_MAX], *value = NULL, *link = NULL, text[16] = "";
    size_t len = 0;
    (void)state;
    begin(&r);
    join_second(&r);
    assert_int_equal(gn_peer_put(r.one, r.why, key, "a\0b", 3), GN_OK);
    assert_int_equal(gn_peer_get(r.two, r.why, &value, &len, key), GN_OK);
    assert_int_equal(len, 3);
    assert_memory_equal(value, "a\0b", 4);
    free(value);

    write_file(path(&r, "file"), "content");
    assert_int_equal(gn_peer_share(r.two, r.why, &link, path(&r, "file")), GN_OK);
    assert_int_equal(gn_peer_fetch(r.one, r.why, link, path(&r, "copy")), GN_OK);
    FILE *copy = fopen(path(&r, "copy"), "r");
    assert_non_null(copy);
    assert_int_equal(fread(text, 1, sizeof text, copy), 7);
    assert_string_equal(text, "content");
    assert_int_equal(fclose(copy), 0);

    write_file(path(&r, "copy"), "something else");
    assert_int_equal(gn_peer_fetch(r.one, r.why, link, path(&r, "copy")), GN_E_EXISTS);
    free(link);
    end(&r);
}

static void a_share_omits_credentials_unless_it_has_the_flag(void **state)
{
    struct rig r;
    char *link = NULL;
    (void)state;
    begin(&r);
    assert_int_equal(mkdir(path(&r, "project"), 0700), 0);
    write_file(path(&r, "project/main.c"), "code");
    write_file(path(&r, "project/.env"), "secret");
    assert_int_equal(gn_peer_share(r.one, r.why, &link, path(&r, "project")), GN_OK);
    assert_non_null(strstr(link, "&size=4&"));
    free(link);

    assert_int_equal(symlink(".env", path(&r, "project/settings")), 0);
    assert_int_equal(gn_peer_share(r.one, r.why, &link, path(&r, "project")), GN_E_REFUSED);
    assert_non_null(strstr(r.why, ".env"));
    assert_int_equal(gn_peer_share_with_flags(r.one, r.why, &link, path(&r, "project"), 2), GN_E_INVALID);
    assert_int_equal(gn_peer_share_with_flags(r.one, r.why, &link, path(&r, "project"), GN_PEER_SHARE_ALL), GN_OK);
    assert_non_null(strstr(link, "&size=10&"));
    free(link);

    struct gn_peer_op *op = NULL;
    assert_int_equal(gn_peer_start_share_with_flags(r.one, r.why, &op, path(&r, "project"), GN_PEER_SHARE_ALL), GN_OK);
    assert_int_equal(gn_peer_op_wait(op, r.why, -1), GN_OK);
    assert_non_null(strstr(gn_peer_op_text(op), "&size=10&"));
    gn_peer_op_free(op);
    end(&r);
}

static void a_share_applies_the_umask_of_the_program(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    write_file(path(&r, "file"), "content");
    assert_int_equal(chmod(path(&r, "file"), 0640), 0);
    for (unsigned i = 0; i < 2U; i++) {
        char *link = NULL;
        const mode_t old = umask(i == 0 ? 022 : 027);
        assert_int_equal(gn_peer_share(r.one, r.why, &link, path(&r, "file")), GN_OK);
        (void)umask(old);
        assert_int_equal(strstr(link, "&protected=1") != NULL, i == 0);
        free(link);
    }
    end(&r);
}

struct heard {
    _Atomic unsigned times, missed;
    struct gn_peer *_Atomic peer;
    _Atomic bool got, closed, left;
};

/* All that may be done in a callback, and the one thing that may not. */
static void on_message(void *data, const struct gn_peer_message *message)
{
    struct heard *h = data;
    char key[GN_PEER_KEY_MAX], *value = NULL;
    size_t len = 0;
    h->times++;
    h->got = message->len == 2 && memcmp(message->data, "hi", 2) == 0 && strcmp(message->topic, "tea") == 0 &&
             strlen(message->publisher) == 52 && !gn_peer_put(h->peer, NULL, key, "x", 1) &&
             !gn_peer_get(h->peer, NULL, &value, &len, key);
    h->closed = gn_peer_close(h->peer) != GN_E_REFUSED;
    h->left = gn_peer_unsubscribe(h->peer, NULL, "tea") == GN_OK;
    free(value);
}

static void a_callback_may_ask_the_peer_and_unsubscribe(void **state)
{
    struct rig r;
    (void)state;
    begin(&r);
    join_second(&r);
    struct heard h = {.peer = r.one};
    assert_int_equal(gn_peer_subscribe(r.one, r.why, "tea", on_message, &h), GN_OK);
    assert_int_equal(gn_peer_subscribe(r.one, r.why, "tea", on_message, &h), GN_E_EXISTS);
    assert_string_equal(r.why, "cannot subscribe to tea: this peer is already subscribed to the topic");
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "hi", 2), GN_OK);
    while (!h.left)
        (void)usleep(1000);
    assert_true(h.got);
    assert_false(h.closed);
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "hi", 2), GN_OK);
    assert_int_equal(gn_peer_unsubscribe(r.one, r.why, "tea"), GN_E_NOT_FOUND);
    assert_int_equal(h.times, 1);
    end(&r);
}

static void nap(void *data, const struct gn_peer_message *message)
{
    struct heard *h = data;
    (void)message;
    h->left = false;
    h->times++;
    (void)usleep(200000);
    h->left = true;
}

static void unsubscribing_waits_for_the_callback(void **state)
{
    struct rig r;
    struct heard h = {0};
    (void)state;
    begin(&r);
    join_second(&r);
    assert_int_equal(gn_peer_subscribe(r.one, r.why, "tea", nap, &h), GN_OK);
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "1", 1), GN_OK);
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "2", 1), GN_OK);
    while (h.times == 0)
        (void)usleep(1000);
    assert_int_equal(gn_peer_unsubscribe(r.one, r.why, "tea"), GN_OK);
    const unsigned times = h.times;
    assert_true(h.left);
    end(&r);
    assert_int_equal(h.times, times);
}

static void count_when_released(void *data, const struct gn_peer_message *message)
{
    struct heard *h = data;
    while (!h->got)
        (void)usleep(1000);
    h->times++;
    h->missed += (unsigned)message->missed;
    h->left = message->len == 3;
}

static void a_burst_of_short_messages_waits_for_a_paused_callback(void **state)
{
    enum { BURST = 1500 };
    struct rig r;
    struct heard h = {0};
    (void)state;
    begin(&r);
    join_second(&r);
    assert_int_equal(gn_peer_subscribe(r.one, r.why, "tea", count_when_released, &h), GN_OK);
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "1", 1), GN_OK);
    for (unsigned i = 0; i < BURST; i++)
        assert_int_equal(gn_peer_publish(r.one, r.why, "tea", "1", 1), GN_OK);
    h.got = true;
    /* Different publishers have no common order, so "end" could overtake the last batch. */
    for (unsigned waited_ms = 0; h.times < BURST + 1U && waited_ms < 60000U; waited_ms++)
        (void)usleep(1000);
    assert_int_equal(h.times, BURST + 1);
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "end", 3), GN_OK);
    while (!h.left)
        (void)usleep(1000);
    assert_int_equal(h.times, BURST + 2);
    end(&r);
}

static void a_paused_callback_loses_the_oldest_messages_and_learns_their_number(void **state)
{
    enum { BURST = 2200 };
    static const char payload[16000];
    struct rig r;
    struct heard h = {0}, quiet = {0};
    (void)state;
    begin(&r);
    join_second(&r);
    assert_int_equal(gn_peer_subscribe(r.one, r.why, "tea", count_when_released, &h), GN_OK);
    assert_int_equal(gn_peer_publish(r.two, r.why, "tea", "1", 1), GN_OK);
    assert_int_equal(gn_peer_subscribe(r.one, r.why, "quiet", count_when_released, &quiet), GN_OK);
    for (unsigned i = 0; i < 3U; i++)
        assert_int_equal(gn_peer_publish(r.one, r.why, "quiet", "1", 1), GN_OK);
    for (unsigned i = 1; i < BURST; i++)
        assert_int_equal(gn_peer_publish(r.one, r.why, "tea", payload, sizeof payload), GN_OK);
    h.got = quiet.got = true;
    for (unsigned waited_ms = 0; h.times + h.missed + quiet.times < BURST + 3U && waited_ms < 60000U; waited_ms++)
        (void)usleep(1000);
    assert_int_equal(h.times + h.missed, BURST);
    assert_in_range(h.missed, 1, 300);
    assert_int_equal(quiet.times, 3); /* Only the flooded subscription loses messages. */
    end(&r);
}

/* ---- What goes wrong ------------------------------------------------------------------------------------------- */

static void assert_says(const struct rig *r, const char *part)
{
    if (!strstr(r->why, part))
        fail_msg("'%s' does not say '%s'", r->why, part);
}

static void a_folder_or_port_in_use_is_named(void **state)
{
    struct rig r;
    char address[GN_PEER_ADDRESS_MAX];
    struct gn_peer *none = NULL;
    (void)state;
    begin(&r);
    assert_int_equal(open_peer(&r, &none, "one", "127.0.0.1:0"), GN_E_LOCKED);
    assert_null(none);
    assert_says(&r, path(&r, "one"));
    assert_int_equal(gn_peer_address(r.one, r.why, address), GN_OK);
    const char *listen = strchr(address, '@') + 1;
    assert_int_equal(open_peer(&r, &none, "two", listen), GN_E_IN_USE);
    assert_null(none);
    assert_says(&r, listen);
    write_file(path(&r, "file"), "");
    assert_int_not_equal(open_peer(&r, &none, "file/x", "127.0.0.1:0"), GN_OK);
    assert_says(&r, path(&r, "file/x"));
    end(&r);
}

static void wrong_configurations_are_refused(void **state)
{
    static const char *const options[][2] = {
        {"mode=client", NULL}, {"mode=x", NULL}, {"colour=red", NULL}, {"mode", NULL}, {"api=127.0.0.1:0", NULL}};
    static const char *const says[] = {"", "auto|client|server", "unknown option", "unknown option",
                                       "only to 'ghostnet run'"};
    struct {
        struct gn_peer_config known;
        void *newer;
    } config;
    struct rig r;
    (void)state;
    begin(&r);
    memset(&config, 0, sizeof config);
    assert_int_equal(gn_peer_new(&r.two, r.why, &config.known), GN_E_INVALID);
    assert_says(&r, "gn_peer_config_init");
    gn_peer_config_init(&config.known);
    assert_int_equal(gn_peer_new(&r.two, r.why, &config.known), GN_E_INVALID);
    assert_says(&r, "data_dir");
    config.known.data_dir = path(&r, "two");
    config.known.listen = "127.0.0.1:x";
    assert_int_equal(gn_peer_new(&r.two, r.why, &config.known), GN_E_INVALID);
    assert_says(&r, "127.0.0.1:x");
    config.known.listen = "127.0.0.1:0";
    for (size_t i = 1; i < sizeof options / sizeof options[0]; i++) {
        config.known.options = options[i];
        assert_int_equal(gn_peer_new(&r.two, r.why, &config.known), GN_E_INVALID);
        assert_says(&r, says[i]);
    }
    config.known.options = options[0];
    config.known.size = sizeof config;
    config.newer = &r;
    assert_int_equal(gn_peer_new(&r.two, r.why, &config.known), GN_E_UNSUPPORTED);
    config.newer = NULL;
    assert_int_equal(gn_peer_new(&r.two, r.why, &config.known), GN_OK);
    end(&r);
}

static void who_is_gone_or_unknown_is_an_error_in_time(void **state)
{
    struct rig r;
    char address[GN_PEER_ADDRESS_MAX], *value = &address[0], link[256];
    size_t len = 1;
    (void)state;
    begin(&r);
    assert_int_equal(gn_peer_join(r.one, r.why, "nonsense"), GN_E_INVALID);
    assert_says(&r, "ID@HOST:PORT");
    assert_int_equal(gn_peer_get(r.one, r.why, &value, &len, "key"), GN_E_INVALID);
    assert_null(value);
    assert_int_equal(gn_peer_get(r.one, r.why, &value, &len, FOREIGN), GN_E_NOT_FOUND);
    assert_int_equal(len, 0);
    assert_null(strstr(r.why, "doctor")); /* it asks the control API, and there is none */
    join_second(&r);
    assert_int_equal(gn_peer_address(r.two, r.why, address), GN_OK);
    assert_int_equal(gn_peer_close(r.two), GN_OK);
    r.two = NULL;
    assert_int_not_equal(gn_peer_join(r.one, r.why, address), GN_OK);
    assert_says(&r, "does not respond");
    (void)snprintf(link, sizeof link, "ghost:%s?peer=%s", FOREIGN, address);
    assert_int_equal(gn_peer_fetch(r.one, r.why, link, path(&r, "copy")), GN_E_TIMEOUT);
    assert_says(&r, FOREIGN);
    assert_int_equal(gn_peer_fetch(r.one, r.why, "link", path(&r, "copy")), GN_E_INVALID);
    assert_int_equal(gn_peer_share(r.one, r.why, &value, path(&r, "nothing")), GN_E_NOT_FOUND);
    assert_says(&r, "nothing");
    assert_int_equal(gn_peer_publish(r.one, r.why, "", "x", 1), GN_E_INVALID);
    end(&r);
}

static void *fetch_for_ever(void *data)
{
    struct rig *r = data;
    r->fetching++;
    const enum gn_err err = gn_peer_fetch(r->two, NULL, "ghost:" FOREIGN, "/tmp/never");
    return err == GN_E_CANCELLED || err == GN_E_CLOSED ? NULL : r;
}

static void closing_ends_the_calls_of_other_threads(void **state)
{
    struct rig r;
    struct gn_peer_config config;
    pthread_t threads[3];
    void *wrong = NULL;
    (void)state;
    begin(&r);
    gn_peer_config_init(&config);
    config.data_dir = path(&r, "two");
    config.listen = "127.0.0.1:0";
    assert_int_equal(gn_peer_new(&r.two, r.why, &config), GN_OK);
    r.fetching = 0;
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, fetch_for_ever, &r), 0);
    while (r.fetching < 3)
        (void)usleep(1000);
    (void)usleep(300000); /* they wait by then, or it is tested less */
    assert_int_equal(gn_peer_close(r.two), GN_OK);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(pthread_join(threads[i], &wrong), 0);
        assert_null(wrong);
    }
    r.two = NULL;
    end(&r);
}

static void on_log(void *data, const char *line)
{
    char key[GN_PEER_KEY_MAX];
    struct heard *h = data;
    h->times++;
    h->got = h->got || strstr(line, "node.ready");
    if (h->peer && gn_peer_put(h->peer, NULL, key, "x", 1) == GN_E_REFUSED)
        h->left = true;
}

static void the_program_keeps_its_signals_and_hears_the_log(void **state)
{
    struct rig r;
    struct sigaction action;
    static const char *const options[] = {"relay-listen=127.0.0.1:0",
                                          NULL}; /* a server over TCP: it writes to sockets */
    struct gn_peer_config config;
    struct heard h = {0};
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
    (void)state;
    /* A process that is started in the background or by nohup inherits ignored signals. */
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        assert_true(signal(signals[i], SIG_DFL) != SIG_ERR);
    begin(&r);
    gn_peer_config_init(&config);
    config.data_dir = path(&r, "two");
    config.listen = "127.0.0.1:0";
    config.options = options;
    config.log = on_log;
    config.log_data = &h;
    assert_int_equal(gn_peer_new(&r.two, r.why, &config), GN_OK);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
        assert_int_equal(sigaction(signals[i], NULL, &action), 0);
        assert_true(action.sa_handler == SIG_DFL);
    }
    assert_int_equal(access(path(&r, "two/api.sock"), F_OK), -1);
    while (!h.got)
        (void)usleep(1000);
    assert_string_equal(gn_version(), GN_VERSION);
    h.peer = r.two;
    end(&r); /* the end is logged, too */
    assert_true(h.left);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_and_files_go_from_one_peer_to_the_other),
        cmocka_unit_test(a_share_omits_credentials_unless_it_has_the_flag),
        cmocka_unit_test(a_share_applies_the_umask_of_the_program),
        cmocka_unit_test(many_keys_are_read_into_one_block),
        cmocka_unit_test(a_callback_may_ask_the_peer_and_unsubscribe),
        cmocka_unit_test(unsubscribing_waits_for_the_callback),
        cmocka_unit_test(a_burst_of_short_messages_waits_for_a_paused_callback),
        cmocka_unit_test(a_paused_callback_loses_the_oldest_messages_and_learns_their_number),
        cmocka_unit_test(a_folder_or_port_in_use_is_named),
        cmocka_unit_test(wrong_configurations_are_refused),
        cmocka_unit_test(who_is_gone_or_unknown_is_an_error_in_time),
        cmocka_unit_test(closing_ends_the_calls_of_other_threads),
        cmocka_unit_test(the_program_keeps_its_signals_and_hears_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
