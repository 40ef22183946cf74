/* examples/kv-store/kv_store.c - a replicated key-value store. Usage: kv-store FOLDER [TICKET]
 *
 * The first process creates a space and prints a ticket, with which other processes join the space. Each process keeps
 * a complete replica in its folder, and reads commands from standard input.
 */
#include <ghostnet/peer.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct store {
    struct gn_peer *peer;
    char space[GN_PEER_KEY_MAX];
    char why[GN_PEER_WHY_MAX]; /* The message of the last failed call. */
};

static enum gn_err write_key(struct store *s, const struct gn_peer_write *write)
{
    uint64_t version = 0;
    const enum gn_err err = gn_peer_kv_write(s->peer, s->why, &version, s->space, write, 0);
    if (!err)
        (void)printf("ok %" PRIu64 "\n", version);
    return err;
}

static enum gn_err print_value(struct store *s, const char *key)
{
    struct gn_peer_entry *entry = NULL;
    const enum gn_err err = gn_peer_kv_get(s->peer, s->why, &entry, s->space, key);
    if (!err)
        (void)printf("= %s\n", entry->value);
    free(entry);
    return err;
}

/* Prints the keys page by page. Each page starts after the last key of the previous page. */
static enum gn_err print_keys(struct store *s, const char *prefix)
{
    char last[256] = "";
    for (size_t count = 0;;) {
        struct gn_peer_entry **page = NULL;
        const enum gn_err err = gn_peer_kv_list(s->peer, s->why, &page, s->space, prefix, last);
        if (err)
            return err;
        const bool done = !page[0];
        for (size_t i = 0; page[i]; i++, count++) {
            (void)printf("%s ", page[i]->key);
            (void)snprintf(last, sizeof last, "%s", page[i]->key);
        }
        free(page);
        if (done) {
            (void)printf("(%zu keys)\n", count);
            return GN_OK;
        }
    }
}

static void run_command(struct store *s, char *line)
{
    const char *command = strsep(&line, " "), *key = strsep(&line, " "), *value = line ? line : "";
    enum gn_err err = GN_OK;
    if (strcmp(command, "list") == 0)
        err = print_keys(s, key);
    else if (key && strcmp(command, "put") == 0)
        err = write_key(s, &(struct gn_peer_write){.key = key, .value = value, .len = strlen(value)});
    else if (key && strcmp(command, "del") == 0)
        err = write_key(s, &(struct gn_peer_write){.key = key, .deleted = true});
    else if (key && strcmp(command, "get") == 0)
        err = print_value(s, key);
    else
        (void)printf("error: expected put KEY VALUE, get KEY, del KEY or list [PREFIX]\n");
    if (err)
        (void)printf("error: %s\n", s->why);
}

/* Uses the space that the folder already has. Otherwise, joins a space with `ticket` or creates a new one. */
static enum gn_err open_space(struct store *s, const char *ticket)
{
    struct gn_peer_space **spaces = NULL;
    char *invitation = NULL;
    enum gn_err err = gn_peer_space_list(s->peer, s->why, &spaces);
    if (err)
        return err;
    const bool owner = spaces[0] ? spaces[0]->right == GN_PEER_OWN : !ticket;
    if (spaces[0])
        memcpy(s->space, spaces[0]->id, sizeof s->space);
    else if (ticket)
        err = gn_peer_space_join(s->peer, s->why, s->space, ticket);
    else
        err = gn_peer_space_create(s->peer, s->why, s->space, 0);
    if (!err && owner)
        err = gn_peer_space_ticket(s->peer, s->why, &invitation, s->space, GN_PEER_WRITE, "a friend");
    if (!err)
        (void)printf("%s%s\n", owner ? "ticket " : "joined", owner ? invitation : "");
    free(invitation);
    free(spaces);
    return err;
}

int main(int argc, char **argv)
{
    struct store s = {.why = "usage: kv-store FOLDER [TICKET]"};
    struct gn_peer_config config;
    char *line = NULL;
    size_t size = 0;
    gn_peer_config_init(&config);
    config.data_dir = argv[1];
    config.listen = getenv("LISTEN");
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc < 2 || argc > 3 || gn_peer_new(&s.peer, s.why, &config) || open_space(&s, argv[2])) {
        (void)fprintf(stderr, "kv-store: %s\n", s.why);
        (void)gn_peer_close(s.peer);
        return 1;
    }
    while (getline(&line, &size, stdin) > 0) {
        line[strcspn(line, "\n")] = '\0';
        run_command(&s, line);
    }
    free(line);
    (void)gn_peer_close(s.peer);
    return 0;
}
