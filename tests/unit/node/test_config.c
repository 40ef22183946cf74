/* tests/unit/node/test_config.c - the table of settings, its three sources, and the file with its mistakes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/time.h"
#include "node/config/config.h"
#include "tests/support/gn_cmocka.h"

#define PEER_ID "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

/* Reads a file with these bytes; `told` is what was reported. */
static enum gn_err read_bytes(struct gn_config *c, char told[8192], const void *bytes, size_t len)
{
    char path[] = "/tmp/gn-config-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, len), (ssize_t)len);
    (void)close(fd);
    FILE *errors = fmemopen(told, 8192, "w");
    assert_non_null(errors);
    enum gn_err err = gn_config_read_file(c, path, errors);
    (void)fclose(errors);
    (void)unlink(path);
    /* what is reported names the file: without it the text is easier to compare */
    char *to = told;
    for (const char *from = told; *from;)
        if (strncmp(from, path, strlen(path)) == 0)
            from += strlen(path);
        else
            *to++ = *from++;
    *to = '\0';
    return err;
}

static enum gn_err read_text(struct gn_config *c, char told[8192], const char *text)
{
    memset(told, 0, 8192);
    return read_bytes(c, told, text, strlen(text));
}

static enum gn_err set(enum gn_config_key key, const char *text)
{
    struct gn_config c;
    char why[GN_CONF_WHY_MAX];
    assert_int_equal(gn_config_init(&c), GN_OK);
    enum gn_err err = gn_config_set(&c, why, key, text, GN_CONF_FROM_FLAG);
    assert_true(err ? why[0] != '\0' : why[0] == '\0');
    if (!err)
        assert_string_equal(gn_config_text(&c, key), text);
    else
        assert_int_equal(c.values[key].source, GN_CONF_FROM_DEFAULT);
    gn_config_fini(&c);
    return err;
}

static void a_port_has_one_address_per_family(void **state)
{
    struct gn_config c;
    char told[8192];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(read_text(&c, told, "[node]\nlisten = 127.0.0.1:1\nlisten = [::1]:1\n"), GN_OK);
    gn_config_fini(&c);
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(read_text(&c, told, "[node]\nlisten = 127.0.0.1:1\nlisten = 127.0.0.2:2\n"), GN_E_INVALID);
    assert_non_null(strstr(told, ":3: listen: '127.0.0.2:2' conflicts with '127.0.0.1:1'"));
    gn_config_fini(&c);
}

/* Sets it by flag; all values in one line, "" if it is refused. */
static const char *understood(enum gn_config_key key, const char *text)
{
    static char out[256];
    struct gn_config c;
    char why[GN_CONF_WHY_MAX];
    out[0] = '\0';
    assert_int_equal(gn_config_init(&c), GN_OK);
    if (gn_config_set(&c, why, key, text, GN_CONF_FROM_FLAG) == GN_OK)
        for (size_t i = 0, at = 0; i < gn_config_len(&c, key); i++)
            at += (size_t)snprintf(out + at, sizeof out - at, "%s%s", i ? " " : "", gn_config_text_at(&c, key, i));
    gn_config_fini(&c);
    return out;
}

static void what_an_address_lacks_comes_from_the_default(void **state)
{
    (void)state;
    assert_string_equal(understood(GN_CONF_LISTEN, "5000"), "0.0.0.0:5000 [::]:5000");
    assert_string_equal(understood(GN_CONF_LISTEN, ":5000"), "0.0.0.0:5000 [::]:5000");
    assert_string_equal(understood(GN_CONF_LISTEN, "192.0.2.7"), "192.0.2.7:4747");
    assert_string_equal(understood(GN_CONF_LISTEN, "[::1]"), "[::1]:4747");
    assert_string_equal(understood(GN_CONF_API, "8080"), "127.0.0.1:8080");
    assert_string_equal(understood(GN_CONF_API, "localhost:8080"), "127.0.0.1:8080");
    assert_string_equal(understood(GN_CONF_API_TLS, "localhost:8443"), "127.0.0.1:8443");
    static const char *const wrong[] = {"",       ":",        "99999", "::1", "::1:5000", "node.example:5000",
                                        "*:5000", "[::1]5000"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_string_equal(understood(GN_CONF_LISTEN, wrong[i]), "");
    assert_string_equal(understood(GN_CONF_API_TLS, "8443"), ""); /* nothing says for whom */
}

static void a_peer_without_port_has_the_usual_one(void **state)
{
    (void)state;
    assert_string_equal(understood(GN_CONF_BOOTSTRAP, "192.0.2.7"), "192.0.2.7:4747");
    assert_string_equal(understood(GN_CONF_BOOTSTRAP, "[2001:db8::7]"), "[2001:db8::7]:4747");
    assert_string_equal(understood(GN_CONF_BOOTSTRAP, PEER_ID "@node.example"), PEER_ID "@node.example:4747");
    assert_string_equal(understood(GN_CONF_BOOTSTRAP, PEER_ID "@192.0.2.7:80"), PEER_ID "@192.0.2.7:80");
    static const char *const wrong[] = {"garbage", "4747", PEER_ID, PEER_ID "@", PEER_ID "@::1", PEER_ID "@4747"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_string_equal(understood(GN_CONF_BOOTSTRAP, wrong[i]), "");
}

static void every_default_is_valid_for_its_own_setting(void **state)
{
    struct gn_config c, again;
    char why[GN_CONF_WHY_MAX];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        enum gn_config_key key = (enum gn_config_key)k;
        const struct gn_config_row *row = gn_config_row(key);
        assert_non_null(row->section);
        assert_non_null(row->name);
        assert_non_null(row->help);
        assert_int_equal(gn_config_len(&c, key) > 0, row->default_text != NULL);
        assert_int_equal(gn_config_init(&again), GN_OK);
        for (size_t i = 0; i < gn_config_len(&c, key); i++)
            assert_int_equal(gn_config_set(&again, why, key, gn_config_text_at(&c, key, i), GN_CONF_FROM_FILE), GN_OK);
        gn_config_fini(&again);
        if (row->type == GN_CONF_SIZE || row->type == GN_CONF_RATE || row->type == GN_CONF_DURATION ||
            row->type == GN_CONF_COUNT)
            assert_in_range(gn_config_number(&c, key), row->min, row->max);
        if (row->type == GN_CONF_BOOL)
            (void)gn_config_bool(&c, key);
    }
    gn_config_fini(&c);
}

static void no_two_settings_share_a_name_or_a_flag(void **state)
{
    (void)state;
    for (size_t a = 0; a < GN_CONF_KEYS; a++)
        for (size_t b = 0; b < a; b++) {
            const struct gn_config_row *x = gn_config_row((enum gn_config_key)a),
                                       *y = gn_config_row((enum gn_config_key)b);
            assert_false(strcmp(x->section, y->section) == 0 && strcmp(x->name, y->name) == 0);
            assert_false(x->flag && y->flag && strcmp(x->flag, y->flag) == 0);
        }
}

static void values_are_checked_by_their_type(void **state)
{
    static const struct {
        enum gn_config_key key;
        const char *text;
        enum gn_err err;
    } cases[] = {
        {GN_CONF_MODE, "client", GN_OK},
        {GN_CONF_MODE, "Client", GN_E_INVALID},
        {GN_CONF_MODE, "cli", GN_E_INVALID},
        {GN_CONF_MODE, "auto|client", GN_E_INVALID},
        {GN_CONF_MODE, "", GN_E_INVALID},
        {GN_CONF_NETWORK, "x", GN_OK},
        {GN_CONF_NETWORK, "", GN_E_INVALID},
        {GN_CONF_NETWORK, "1234567890123456789012345678901234567890123456789012345678901234", GN_OK},
        {GN_CONF_NETWORK, "12345678901234567890123456789012345678901234567890123456789012345", GN_E_INVALID},
        {GN_CONF_LISTEN, "127.0.0.1:0", GN_OK},
        {GN_CONF_LISTEN, "[::1]:65535", GN_OK},
        {GN_CONF_LISTEN, "127.0.0.1:", GN_E_INVALID},
        {GN_CONF_LISTEN, "127.0.0.1:65536", GN_E_INVALID},
        {GN_CONF_LISTEN, "localhosts:1", GN_E_INVALID},
        {GN_CONF_LISTEN, "::1:1", GN_E_INVALID},
        {GN_CONF_BOOTSTRAP, PEER_ID "@a.example:1", GN_OK},
        {GN_CONF_BOOTSTRAP, "a.example:4747", GN_OK},
        {GN_CONF_BOOTSTRAP, "[2001:db8::1]:4747", GN_OK},
        {GN_CONF_BOOTSTRAP, PEER_ID "@", GN_E_INVALID},
        {GN_CONF_BOOTSTRAP, PEER_ID "@:1", GN_E_INVALID},
        {GN_CONF_BOOTSTRAP, "short@a.example:1", GN_E_INVALID},
        {GN_CONF_BOOTSTRAP, "a.example:0", GN_E_INVALID},
        {GN_CONF_BOOTSTRAP, "a.example:99999", GN_E_INVALID},
        {GN_CONF_BOOTSTRAP, "a.example:1x", GN_E_INVALID},
        {GN_CONF_RECORD_TTL, "1m", GN_OK},
        {GN_CONF_RECORD_TTL, "48h", GN_OK},
        {GN_CONF_RECORD_TTL, "59s", GN_E_LIMIT},
        {GN_CONF_RECORD_TTL, "49h", GN_E_LIMIT},
        {GN_CONF_RECORD_TTL, "1h 30m", GN_OK},
        {GN_CONF_RECORD_TTL, "2 moons", GN_E_INVALID},
        {GN_CONF_STORE_MAX, "1MiB", GN_OK},
        {GN_CONF_STORE_MAX, "1023KiB", GN_E_LIMIT},
        {GN_CONF_STORE_MAX, "2TiB", GN_E_LIMIT},
        {GN_CONF_STORE_MAX, "-1", GN_E_INVALID},
        {GN_CONF_CONNECTIONS_MAX, "4", GN_OK},
        {GN_CONF_CONNECTIONS_MAX, "3", GN_E_LIMIT},
        {GN_CONF_CONNECTIONS_MAX, "65537", GN_E_LIMIT},
        {GN_CONF_CONNECTIONS_MAX, "0x10", GN_E_INVALID},
        {GN_CONF_CONNECTIONS_MAX, "99999999999999999999", GN_E_INVALID},
        {GN_CONF_PRIVATE, "Yes", GN_OK},
        {GN_CONF_PRIVATE, "off", GN_OK},
        {GN_CONF_PRIVATE, "2", GN_E_INVALID},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (set(cases[i].key, cases[i].text) != cases[i].err)
            fail_msg("'%s' for %s", cases[i].text, gn_config_row(cases[i].key)->name);
}

static void a_path_has_at_most_4095_bytes(void **state)
{
    char path[4097];
    (void)state;
    memset(path, 'x', sizeof path);
    path[4096] = '\0';
    assert_int_equal(set(GN_CONF_NETWORK_KEY, path), GN_E_INVALID);
    path[4095] = '\0';
    assert_int_equal(set(GN_CONF_NETWORK_KEY, path), GN_OK);
}

static void a_flag_wins_over_the_file_and_the_file_over_the_default(void **state)
{
    struct gn_config c;
    char why[GN_CONF_WHY_MAX], told[8192];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(gn_config_number(&c, GN_CONF_RECORD_TTL), GN_HOURS(2));
    assert_int_equal(read_text(&c, told, "[dht]\nttl = 5m\n[node]\nlisten = 1.2.3.4:5\nmode = client\n"), GN_OK);
    assert_int_equal(gn_config_number(&c, GN_CONF_RECORD_TTL), GN_MINUTES(5));
    assert_int_equal(gn_config_len(&c, GN_CONF_LISTEN), 1); /* the default pair is gone */
    assert_int_equal(gn_config_set(&c, why, GN_CONF_MODE, "server", GN_CONF_FROM_FLAG), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_MODE, "auto", GN_CONF_FROM_FILE), GN_OK); /* too low to count */
    assert_string_equal(gn_config_text(&c, GN_CONF_MODE), "server");
    assert_string_equal(gn_config_source_name(c.values[GN_CONF_MODE].source), "flag");
    assert_string_equal(gn_config_source_name(c.values[GN_CONF_RECORD_TTL].source), "file");
    assert_string_equal(gn_config_source_name(c.values[GN_CONF_LOG_LEVEL].source), "default");
    gn_config_fini(&c);
}

static void a_repeatable_setting_gathers_at_most_64_values(void **state)
{
    struct gn_config c;
    char why[GN_CONF_WHY_MAX], text[64];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(gn_config_len(&c, GN_CONF_BOOTSTRAP), 0);
    assert_string_equal(gn_config_text(&c, GN_CONF_BOOTSTRAP), "");
    for (unsigned i = 1; i <= GN_CONF_VALUES_MAX; i++) {
        (void)snprintf(text, sizeof text, "host:%u", i);
        assert_int_equal(gn_config_set(&c, why, GN_CONF_BOOTSTRAP, text, GN_CONF_FROM_FLAG), GN_OK);
    }
    assert_int_equal(gn_config_set(&c, why, GN_CONF_BOOTSTRAP, "host:99", GN_CONF_FROM_FLAG), GN_E_LIMIT);
    assert_non_null(strstr(why, "64"));
    assert_int_equal(gn_config_len(&c, GN_CONF_BOOTSTRAP), GN_CONF_VALUES_MAX);
    assert_string_equal(gn_config_text_at(&c, GN_CONF_BOOTSTRAP, 63), "host:64");
    assert_string_equal(gn_config_text_at(&c, GN_CONF_BOOTSTRAP, 64), "");
    assert_int_equal(gn_config_set(&c, why, GN_CONF_MODE, "client", GN_CONF_FROM_FLAG), GN_OK);
    assert_int_equal(gn_config_set(&c, why, GN_CONF_MODE, "server", GN_CONF_FROM_FLAG), GN_OK);
    assert_int_equal(gn_config_len(&c, GN_CONF_MODE), 1); /* the last one counts */
    gn_config_fini(&c);
}

static void each_mistake_of_a_file_is_told_with_its_line(void **state)
{
    static const struct {
        const char *file, *told; /* told: what the report must be, or begin with when it ends in "..." */
    } cases[] = {
        {"", ""},
        {"# nothing\n\n; at all\n   \t\r\n", ""},
        {"\xef\xbb\xbf[node]\nmode = client\n", ""},
        {"[node]\r\nmode = client\r\n", ""},
        {"[node]\nmode: client ; with a remark", ""},
        {"[node]\nbootstrap = a:1\nbootstrap = b:2\n", ""},
        {"[node]\nmode = never\n", ":2: mode: invalid value 'never': expected auto|client|server\n"},
        {"[node]\n\nnetwork =\n", ":3: network: invalid value '': expected 1 to 64 bytes, got 0\n"},
        {"[node]\nmode\n", ":2: expected [section] or name = value\n"},
        {"[node\nmode = client\n", ":1: expected [section] or name = value\n:2: 'mode' is not in a section..."},
        {"mode = client\n", ":1: 'mode' is not in a section. Add [node] above it\n"},
        {"ttl = 5m\n", ":1: 'ttl' is not in a section. Add [dht] above it\n"},
        {"[node]\ncolour = red\n", ":2: unknown setting 'colour' in this section\n"},
        {"[node]\nlsiten = 1.2.3.4:5\n", ":2: unknown setting 'lsiten' in this section. Did you mean 'listen'?\n"},
        {"[node]\nttl = 5m\n", ":2: unknown setting 'ttl' in this section. It belongs in [dht]\n"},
        {"[noed]\nmode = auto\n", ":2: unknown section 'noed'. Did you mean [node]?\n"},
        {"[what]\na = 1\n", ":2: unknown section 'what': expected [node], ..."},
        {"[node]\nmode = client\nmode = server\n", ":3: mode is already set on line 2. Remove one of the two lines\n"},
        {"[dht]\nttl = 1s\nstore-max = 1\n", ":2: ttl: '1s' is out of range: expected 1m to 2d\n"
                                             ":3: store-max: '1' is out of range: expected 1MiB to 1TiB\n"},
        {"[node]\n  mode = client\n\tnetwork = x\n", ""},
        {"[ Node ] # ours\nNetwork_Hidden = no\n", ""},
        {"[node]\nbootstrap =\n  a:1\n  [::1]:2 # the second\n\n  b:3\nmode = client\n", ""},
        {"[node]\nbootstrap =\nmode = client\n", ":2: bootstrap: invalid value ''..."},
        {"[node]\nbootstrap = a:1, b:2\n",
         ":2: bootstrap: expected one value per line. Repeat the setting for each value\n"},
        {"[node]\nlisten = 127.0.0.1:0 [::1]:0\n",
         ":2: listen: expected one value per line. Repeat the setting for each value\n"},
        {"[node]\nbootstrap = \"a:1\" \"b:2\"\n", ":2: bootstrap: unexpected text after the closing quotation mark..."},
        {"[node]\nlisten 127.0.0.1:0\n",
         ":2: a setting name cannot contain a space. Is the '=' missing after the name?\n"},
        {"[node]\nnetwork = \"team\n", ":2: missing closing quotation mark\n"},
        {"[node]\nnetwork = team // ours\n", ":2: network: the value appears to include a comment..."},
        {"[node]\nnetwork => team\n", ":2: network: the value appears to include a comment..."},
        {"[node]\nnetwork = \"team // ours\"\n", ""},
        {"[node]\nnetwork = B\xfcro\n", ":2: network: the value is not valid UTF-8..."},
        {"[node]\nbootstrap = udp://127.0.0.1:1\nbootstrap = ::1:1\nbootstrap = 1.2.3:1\nbootstrap = a b:1\n",
         ":2: bootstrap: invalid value 'udp://127.0.0.1:1'..."},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct gn_config c;
        char told[8192];
        assert_int_equal(gn_config_init(&c), GN_OK);
        enum gn_err err = read_text(&c, told, cases[i].file);
        assert_int_equal(err, cases[i].told[0] ? GN_E_INVALID : GN_OK);
        const char *dots = strstr(cases[i].told, "...");
        if (dots)
            told[dots - cases[i].told] = '\0';
        char wanted[1024];
        (void)snprintf(wanted, sizeof wanted, "%.*s", dots ? (int)(dots - cases[i].told) : 1000, cases[i].told);
        assert_string_equal(told, wanted);
        gn_config_fini(&c);
    }
}

static void good_lines_of_a_file_with_mistakes_are_in_force(void **state)
{
    struct gn_config c;
    char told[8192];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(read_text(&c, told, "[node]\nnetwork = mine\nmode = x\n"), GN_E_INVALID);
    assert_string_equal(gn_config_text(&c, GN_CONF_NETWORK), "mine");
    assert_string_equal(gn_config_text(&c, GN_CONF_MODE), "auto");
    gn_config_fini(&c);
}

/* One network, however its name was written. */
static void a_value_is_read_without_what_stands_around_it(void **state)
{
    static const char *const values[] = {
        "team",
        " team \t",
        "team # our office",
        "team ; ours",
        "\"team\"",
        "'team' # ours",
        "\xc2\xa0team",
        "team\xc2\xa0",
        "\xe2\x80\x9cteam\xe2\x80\x9d",
        "team\xe2\x80\x8b",
    };
    char told[8192], file[128];
    (void)state;
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        struct gn_config c;
        assert_int_equal(gn_config_init(&c), GN_OK);
        (void)snprintf(file, sizeof file, "[node]\nnetwork =%s\n", values[i]);
        assert_int_equal(read_text(&c, told, file), GN_OK);
        assert_string_equal(gn_config_text(&c, GN_CONF_NETWORK), "team");
        gn_config_fini(&c);
    }
}

static void a_path_is_relative_to_its_file(void **state)
{
    char out[GN_CONF_PATH_MAX], cwd[GN_CONF_PATH_MAX], want[GN_CONF_PATH_MAX + 8];
    (void)state;
    assert_int_equal(setenv("HOME", "/h", 1), 0);
    assert_int_equal(gn_config_resolve_path(out, "/etc/x/config.ini", "team.key"), GN_OK);
    assert_string_equal(out, "/etc/x/team.key");
    assert_int_equal(gn_config_resolve_path(out, "/etc/x/config.ini", "~/team.key"), GN_OK);
    assert_string_equal(out, "/h/team.key");
    assert_int_equal(gn_config_resolve_path(out, "/etc/x/config.ini", "/k"), GN_OK);
    assert_string_equal(out, "/k");
    assert_int_equal(gn_config_resolve_path(out, NULL, "k"), GN_OK);
    assert_string_equal(out, "k");
    assert_non_null(getcwd(cwd, sizeof cwd));
    (void)snprintf(want, sizeof want, "%s/d/k", cwd);
    assert_int_equal(gn_config_resolve_path(out, "d/config.ini", "k"), GN_OK);
    assert_string_equal(out, want);
}

static void what_exists_below_the_current_folder_alone_stays_in_use(void **state)
{
    struct gn_config c;
    char told[8192], file[64], here[] = "gn-config-here-XXXXXX";
    (void)state;
    assert_non_null(mkdtemp(here));
    (void)snprintf(file, sizeof file, "[node]\nnetwork-key = %s\n", here);
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(read_text(&c, told, file), GN_OK);
    assert_string_equal(gn_config_text(&c, GN_CONF_NETWORK_KEY), here);
    gn_config_fini(&c);
    assert_int_equal(rmdir(here), 0);
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(read_text(&c, told, file), GN_OK);
    assert_string_equal(gn_config_text(&c, GN_CONF_NETWORK_KEY) + strlen("/tmp/"), here);
    gn_config_fini(&c);
}

static void long_lines_and_binary_files_are_refused_and_lines_still_counted(void **state)
{
    struct gn_config c;
    char told[8192], file[2048];
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    (void)snprintf(file, sizeof file, "[node]\nnetwork-key = /%0600d\nnetwork = %0600d\nmode = x\n", 1, 1);
    assert_int_equal(read_text(&c, told, file), GN_E_INVALID);
    assert_int_equal(strlen(gn_config_text(&c, GN_CONF_NETWORK_KEY)), 601);
    assert_non_null(strstr(told, ":3: network: invalid value '0000"));
    assert_non_null(strstr(told, ":4: mode: invalid value 'x'"));
    assert_string_equal(gn_config_text(&c, GN_CONF_NETWORK), "ghostnet"); /* nothing cut is taken */
    memset(told, 0, sizeof told);
    static const char nul[] = "[node]\nmode = cl\0ient\nnetwork = x\n";
    assert_int_equal(read_bytes(&c, told, nul, sizeof nul - 1), GN_E_INVALID);
    assert_non_null(strstr(told, ":2: "));
    gn_config_fini(&c);
}

static void a_file_that_cannot_be_read_is_an_error_of_its_own(void **state)
{
    struct gn_config c;
    (void)state;
    assert_int_equal(gn_config_init(&c), GN_OK);
    assert_int_equal(gn_config_read_file(&c, "/nonexistent/config.ini", stderr), GN_E_NOT_FOUND);
    assert_int_equal(gn_config_read_file(&c, "/tmp", stderr), GN_E_IO);
    assert_int_equal(gn_config_read_file(&c, "/dev/null", stderr), GN_OK);
    gn_config_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_port_has_one_address_per_family),
        cmocka_unit_test(what_an_address_lacks_comes_from_the_default),
        cmocka_unit_test(a_peer_without_port_has_the_usual_one),
        cmocka_unit_test(every_default_is_valid_for_its_own_setting),
        cmocka_unit_test(no_two_settings_share_a_name_or_a_flag),
        cmocka_unit_test(values_are_checked_by_their_type),
        cmocka_unit_test(a_path_has_at_most_4095_bytes),
        cmocka_unit_test(a_flag_wins_over_the_file_and_the_file_over_the_default),
        cmocka_unit_test(a_repeatable_setting_gathers_at_most_64_values),
        cmocka_unit_test(each_mistake_of_a_file_is_told_with_its_line),
        cmocka_unit_test(good_lines_of_a_file_with_mistakes_are_in_force),
        cmocka_unit_test(a_value_is_read_without_what_stands_around_it),
        cmocka_unit_test(a_path_is_relative_to_its_file),
        cmocka_unit_test(what_exists_below_the_current_folder_alone_stays_in_use),
        cmocka_unit_test(long_lines_and_binary_files_are_refused_and_lines_still_counted),
        cmocka_unit_test(a_file_that_cannot_be_read_is_an_error_of_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
