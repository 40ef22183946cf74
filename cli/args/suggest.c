/* cli/args/suggest.c - aliases and "Did you mean" suggestions for commands and options.
 *
 * A word that other programs use with one clear meaning, such as "start", is an alias and runs the real command. A
 * word with several possible meanings gets a hint that lists them. Any other word gets the most similar name.
 */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/edit_distance.h"
#include "cli/args/cli.h"
#include "cli/args/misplaced.h"
#include "overlay/files/link.h"

#define OPTION_MAX 60U

struct alias {
    const char *typed; /* The one or two words that the user typed. */
    /* The command to run in place of `typed`, possibly with an option. If NULL, `hint` is printed and nothing is
     * run. */
    const char *command;
    /* The advice to print. Placeholders such as {FILE} are replaced with the user's arguments, if there are any. */
    const char *hint;
};

static const struct alias aliases[] = {
    {"start", "run", NULL},
    {"up", "run", NULL},
    {"daemon", "run", NULL},
    {"server", "run", NULL},
    {"down", "stop", NULL},
    {"quit", "stop", NULL},
    {"exit", "stop", NULL},
    {"shutdown", "stop", NULL},
    {"info", "status", NULL},
    {"stat", "status", NULL},
    {"stats", "status", NULL},
    {"whoami", "id", NULL},
    {"me", "id", NULL},
    {"address", "id", NULL},
    {"addr", "id", NULL},
    {"identity", "id", NULL},
    {"peer", "peers", NULL},
    {"peers list", "peers", NULL},
    {"peers ls", "peers", NULL},
    {"peer list", "peers", NULL},
    {"peer ls", "peers", NULL},
    {"nodes", "peers", NULL},
    {"swarm peers", "peers", NULL},
    {"peers add", "connect", NULL},
    {"peer add", "connect", NULL},
    {"peers connect", "connect", NULL},
    {"swarm connect", "connect", NULL},
    {"dial", "connect", NULL},
    {"lookup", "find", NULL},
    {"add", "share", NULL},
    {"upload", "share", NULL},
    {"seed", "share", NULL},
    {"download", "fetch", NULL},
    {"recv", "receive", NULL},
    {"pull", "fetch", NULL},
    {"files list", "files", NULL},
    {"files ls", "files", NULL},
    {"unshare", "files --unshare", NULL},
    {"cancel", "files --cancel", NULL},
    {"set", "kv put", NULL},
    {"kv set", "kv put", NULL},
    {"kv add", "kv put", NULL},
    {"kv read", "kv get", NULL},
    {"kv ls", "kv list", NULL},
    {"kv keys", "kv list", NULL},
    {"kv rm", "kv del", NULL},
    {"kv delete", "kv del", NULL},
    {"kv remove", "kv del", NULL},
    {"kv unset", "kv del", NULL},
    {"kv help", "help kv", NULL},
    {"kv spaces", "kv space list", NULL},
    {"spaces", "kv space list", NULL},
    {"folders", "folder list", NULL},
    {"space", "kv space", NULL},
    {"folder new", "folder add", NULL},
    {"folder create", "folder add", NULL},
    {"devices", "access --brief", NULL},
    {"devices remove", "access remove", NULL},
    {"services", "streams", NULL},
    {"service list", "streams", NULL},
    {"pub", "publish", NULL},
    {"sub", "subscribe", NULL},
    {"listen", "subscribe", NULL},
    {"topics list", "topics", NULL},
    {"topics ls", "topics", NULL},
    {"diagnose", "doctor", NULL},
    {"web", "dashboard", NULL},
    {"ui", "dashboard", NULL},
    {"gui", "dashboard", NULL},
    {"settings", "config show", NULL},
    {"config get", "config show", NULL},
    {"config list", "config show", NULL},
    {"config ls", "config show", NULL},
    {"config test", "config check", NULL},
    {"config validate", "config check", NULL},
    {"new-key", "network new-key", NULL},
    {"network create", "network new-key", NULL},
    {"network new", "network new-key", NULL},
    {"sim ls", "sim list", NULL},
    {"simulate", "sim run", NULL},
    {"sim churn", "sim run churn", NULL},
    {"man", "help", NULL},
    {"completion", "help completion", NULL},
    {"?", "help", NULL},
    {"list", NULL, "Use 'ghostnet files', 'ghostnet peers', 'ghostnet kv list' or 'ghostnet topics'"},
    {"show", NULL, "Use 'ghostnet status', 'ghostnet config show' or 'ghostnet kv get {KEY}'"},
    {"rm", NULL,
     "Use 'ghostnet kv del {KEY}' to delete a key, or 'ghostnet files --unshare {ID}' to stop sharing a file"},
    {"del", NULL,
     "Use 'ghostnet kv del {KEY}' to delete a key, or 'ghostnet files --unshare {ID}' to stop sharing a file"},
    {"delete", NULL,
     "Use 'ghostnet kv del {KEY}' to delete a key, or 'ghostnet files --unshare {ID}' to stop sharing a file"},
    {"remove", NULL,
     "Use 'ghostnet access remove {DEVICE}' for a device, 'ghostnet folder leave {FOLDER}' for a folder, 'ghostnet kv "
     "del {KEY}' for a key, or 'ghostnet files --unshare {ID}' for a link"},
    {"unpair", NULL, "Use 'ghostnet access remove {DEVICE}'"},
    {"folder remove", NULL, "Use 'ghostnet folder leave {FOLDER}' to stop syncing. The files stay on the disk"},
    {"cat", NULL,
     "Use 'ghostnet get {KEY}' or 'ghostnet kv get {KEY}' for a value, or 'ghostnet fetch {LINK} -o -' for a file"},
    {"read", NULL,
     "Use 'ghostnet get {KEY}' or 'ghostnet kv get {KEY}' for a value, or 'ghostnet fetch {LINK} -o -' for a file"},
    {"join", NULL,
     "Use 'ghostnet run --bootstrap {ID@HOST:PORT}' to join a network, or 'ghostnet kv space join {TICKET}' to join a "
     "space"},
    {"invite", NULL,
     "Use 'ghostnet folder invite {FOLDER}', 'ghostnet kv space invite {ID}' or 'ghostnet service invite {SERVICE}'"},
    {"members", NULL,
     "Use 'ghostnet folder members {FOLDER}', 'ghostnet kv space members {ID}' or 'ghostnet service members "
     "{SERVICE}'"},
    {"revoke", NULL,
     "Use 'ghostnet folder revoke {FOLDER} {WRITER}', 'ghostnet kv space revoke {ID} {WRITER}' or "
     "'ghostnet service revoke {SERVICE} {MEMBER}'"},
    {"leave", NULL,
     "Use 'ghostnet folder leave {FOLDER}', 'ghostnet kv space leave {ID}' or 'ghostnet service leave {SERVICE}'"},
    {"check", NULL, "Use 'ghostnet doctor' to check the node, or 'ghostnet config check {FILE}' to check its settings"},
    {"restart", NULL,
     "If a program embeds the node, restart that program. Otherwise run 'ghostnet stop', then 'ghostnet run' with the "
     "same options as before"},
    {"init", NULL, "No setup is needed: 'ghostnet run' creates the identity and the data folder on its first start"},
    {"keygen", NULL,
     "'ghostnet run' creates the node's key on its first start. For a private network, use 'ghostnet network new-key'"},
    {"ssh", NULL, "After 'ghostnet pair', run 'ghostnet expose ssh 22 --allow DEVICE' on the server"},
    {"tunnel", NULL, "Use 'ghostnet expose' on the machine that has the port, and 'ghostnet forward' on the other"},
    {"churn", NULL, "Use 'ghostnet sim run churn' for a simulated network, or 'ghostnet swarm churn' for real nodes"},
    {"sync", NULL, "Use 'ghostnet folder add {FOLDER}' to sync a directory, or 'ghostnet kv space new' to sync keys"},
};

/* Returns true for `receive` with a link or a content id, which means `fetch`. */
static bool is_receive_with_link(int argc, char **argv)
{
    struct gn_file_link link;
    if (!gn_cli_match_words("receive", argc, argv) && !gn_cli_match_words("recv", argc, argv))
        return false;
    for (int i = 1; i < argc; i++) {
        if (strncmp(argv[i], "ghost:", 6) == 0 || gn_file_link_parse(&link, argv[i], strlen(argv[i])) == GN_OK)
            return true;
    }
    return false;
}

/* Returns true for `ls` with an option of `files`, such as "ls --gc". */
static bool is_ls_for_files(const struct gn_cli_command *commands, int argc, char **argv)
{
    const struct gn_cli_command *files = commands;
    while (files->name && strcmp(files->name, "files") != 0)
        files++;
    for (int i = 1; files->name && i < argc && strcmp(argv[0], "ls") == 0; i++) {
        for (const struct gn_cli_option *o = files->options; o->name; o++) {
            if (strncmp(argv[i], "--", 2) == 0 && strncmp(argv[i] + 2, o->name, strlen(o->name)) == 0)
                return true;
        }
    }
    return false;
}

/* Returns the longest alias that matches argv, or NULL if a real command matches at least as many words. */
static const struct alias *find_alias(const struct gn_cli_command *commands, int argc, char **argv, int *words)
{
    static const struct alias receive_link = {"receive", "fetch", NULL};
    static const struct alias ls = {"ls", "files", NULL};
    const struct alias *found = NULL;
    int taken = 0;
    if (is_receive_with_link(argc, argv)) {
        *words = 1;
        return &receive_link;
    }
    const bool command = gn_cli_find(commands, argc, argv, &taken) || (argc > 0 && gn_cli_group(commands, argv[0]));
    *words = command && taken == 0 ? 1 : taken; /* A group name such as "kv" counts as one matched word. */
    for (size_t i = 0; i < GN_ARRAY_LEN(aliases); i++) {
        const int n = gn_cli_match_words(aliases[i].typed, argc, argv);
        if (n > *words) {
            *words = n;
            found = &aliases[i];
        }
    }
    return is_ls_for_files(commands, argc, argv) ? &ls : found;
}

/* Prints the hint of `g` with the user's arguments in place of its placeholders, and returns the exit code. */
static int report_hint(const struct alias *g, int argc, char **argv)
{
    char text[1024];
    size_t len = 0;
    int at = 0;
    for (const char *p = g->hint; *p && len + 1 < sizeof text;) {
        const size_t name = *p == '{' ? strcspn(p, "}") : 0;
        int n = 0;
        if (strncmp(p, "ghostnet ", 9) == 0)
            /* The placeholders of each suggested command are filled starting from the user's first argument again. */
            at = 0;
        if (name == 0)
            n = snprintf(text + len, sizeof text - len, "%c", *p);
        else if (at < argc && argv[at][0] != '-')
            n = snprintf(text + len, sizeof text - len, strpbrk(argv[at], " &?*$") ? "\"%.200s\"" : "%.200s", argv[at]);
        else
            n = snprintf(text + len, sizeof text - len, "%.*s", (int)name - 1, p + 1);
        at += name > 0;
        len += n > 0 ? (size_t)n : 0;
        p += name > 0 ? name + 1 : 1;
    }
    return gn_cli_fail(GN_EXIT_USAGE, "unknown command '%s'. %s", g->typed, text);
}

int gn_cli_expand_alias(struct gn_cli_words *out, const struct gn_cli_command *commands, int argc, char **argv)
{
    static const struct alias group_help = {"", "help", NULL};
    int words = 0;
    const struct alias *g = find_alias(commands, argc, argv, &words);
    if (!g && argc >= 2 && strcmp(argv[1], "help") == 0 && gn_cli_group(commands, argv[0]) && words == 1) {
        g = &group_help; /* Rewrite "sim help run" as "help sim run". */
        argv[1] = argv[0];
        words = 1;
    }
    *out = (struct gn_cli_words){.len = argc, .at = argv};
    if (!g)
        return -1;
    if (!g->command && argc > words && strcmp(g->typed, "join") == 0 &&
        gn_cli_misplaced(gn_slice_str(argv[words]), 0, "a complete command"))
        return GN_EXIT_USAGE;
    if (!g->command)
        return report_hint(g, argc - words, argv + words);
    (void)snprintf(out->text, sizeof out->text, "%s", g->command);
    out->len = 0;
    out->all[0] = out->text;
    out->at = out->all + 1;
    char *rest = out->text;
    for (char *word = strsep(&rest, " "); word; word = strsep(&rest, " "))
        out->at[out->len++] = word;
    for (int i = words; i < argc && out->len < GN_CLI_WORDS_MAX; i++)
        out->at[out->len++] = argv[i];
    return argc - words > GN_CLI_WORDS_MAX - 4
               ? gn_cli_fail(GN_EXIT_USAGE, "too many arguments for an alias. Use 'ghostnet %s' instead", g->command)
               : -1;
}

static void try_aliases(struct gn_similar *s)
{
    const char *best = s->best;
    for (size_t i = 0; i < GN_ARRAY_LEN(aliases); i++) {
        if (aliases[i].command)
            gn_similar_try(s, aliases[i].typed);
        if (s->best != best)
            best = s->best = aliases[i].command;
    }
}

const char *gn_cli_similar(const struct gn_cli_command *commands, const char *word)
{
    struct gn_similar s = gn_similar_to(word);
    for (const struct gn_cli_command *c = commands; c->name; c++)
        gn_similar_try(&s, c->name);
    try_aliases(&s);
    return s.best;
}

/* ---- Options --------------------------------------------------------------------------------------------------- */

static const char *find_option_synonym(const struct gn_cli_command *command, const char *name)
{
    static const char *const options[][2] = {
        {"port", "listen"},      {"address", "listen"},     {"bind", "listen"},     {"peer", "bootstrap"},
        {"peers", "bootstrap"},  {"seed", "bootstrap"},     {"join", "bootstrap"},  {"connect", "bootstrap"},
        {"key", "network-key"},  {"secret", "network-key"}, {"settings", "config"}, {"dir", "data-dir"},
        {"datadir", "data-dir"}, {"folder", "data-dir"},    {"home", "data-dir"},   {"debug", "verbose"},
        {"silent", "quiet"},     {"dest", "output"},        {"file", "output"},     {"overwrite", "force"},
        {"expire", "ttl"},       {"lifetime", "ttl"},       {"file", "from"},       {"keep", "down-to"},
        {"keep", "choose"},      {"keep", "storage-only"},  {"keep", "preserve"},   {"keep", "failed-plan"},
        {"keep", "protect"},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(options); i++)
        if (strcmp(name, options[i][0]) == 0 && ((command && gn_cli_has_option(command->options, options[i][1])) ||
                                                 gn_cli_has_option(gn_cli_globals, options[i][1])))
            return options[i][1];
    return NULL;
}

static void try_options(struct gn_similar *s, const struct gn_cli_option *o)
{
    for (; o && o->name; o++)
        gn_similar_try(s, o->name);
}

const char *gn_cli_similar_option(const struct gn_cli_command *command, const char *name)
{
    char word[OPTION_MAX + 1];
    size_t len = strcspn(name, "="); /* Ignore the value in --name=value. */
    if (len > OPTION_MAX)
        return NULL;
    memcpy(word, name, len);
    word[len] = '\0';
    const char *other = find_option_synonym(command, word);
    if (other)
        return other;
    struct gn_similar s = gn_similar_to(word);
    try_options(&s, command ? command->options : NULL);
    try_options(&s, gn_cli_globals);
    return s.best;
}

const char *gn_cli_mistyped_dashes(const struct gn_cli_command *command, const char *argument)
{
    /* The em dash and the en dash in UTF-8, and the ASCII hyphen. */
    static const char *const dashes[] = {"\xe2\x80\x94", "\xe2\x80\x93", "-"};
    const char *name = argument;
    for (size_t i = 0; i < GN_ARRAY_LEN(dashes); i++)
        if (strncmp(name, dashes[i], strlen(dashes[i])) == 0) {
            name += strlen(dashes[i]);
            i = GN_ARRAY_LEN(dashes);
        }
    name += name > argument && *name == '-';
    char word[40];
    const size_t len = strcspn(name, "=");
    if (name == argument || strncmp(argument, "--", 2) == 0 || len < 2 || len >= sizeof word)
        return NULL;
    memcpy(word, name, len);
    word[len] = '\0';
    return gn_cli_has_option(gn_cli_globals, word) || (command && gn_cli_has_option(command->options, word)) ? name
                                                                                                             : NULL;
}
