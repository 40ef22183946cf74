/* cli/args/completion.c - generates the completion scripts for bash, zsh and fish from the table of commands. */
#include <stdio.h>
#include <string.h>

#include "cli/args/cli.h"
#include "node/config/config.h"

/* The manual uses this alias like a command. */
#define DEVICES_WORD "devices"
#define DEVICES_SUMMARY "list the paired devices"

/* Prints the first word of every command. A group such as "kv" is printed once. */
static void put_first_words(FILE *out, const struct gn_cli_command *commands)
{
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        int len = (int)strcspn(c->name, " ");
        bool repeated =
            c > commands && strcspn(c[-1].name, " ") == (size_t)len && strncmp(c[-1].name, c->name, (size_t)len) == 0;
        if (!repeated)
            (void)fprintf(out, " %.*s", len, c->name);
    }
    (void)fputs(" " DEVICES_WORD, out);
}

static void put_second_words(FILE *out, const struct gn_cli_command *commands)
{
    const char *group = "";
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        const char *space = strchr(c->name, ' ');
        if (!space || strchr(space + 1, ' '))
            continue;
        size_t len = (size_t)(space - c->name);
        if (strncmp(group, c->name, len + 1) != 0) {
            (void)fprintf(out, "%s    %.*s) seconds='", *group ? "' ;;\n" : "", (int)len, c->name);
            group = c->name;
        }
        (void)fprintf(out, "%s%s", group == c->name ? "" : " ", space + 1);
    }
    (void)fputs(*group ? "' ;;\n" : "", out);
}

/* Prints the bash code that completes an action of `parent`, or appends the typed action to the command's name. */
static void put_actions(FILE *out, const struct gn_cli_command *commands, const char *parent)
{
    (void)fprintf(out,
                  "    if [ \"$first\" = '%s' ] && [[ ${COMP_WORDS[at+2]-} != -* ]]; then\n"
                  "        first=\"$first ${COMP_WORDS[at+2]-}\"\n"
                  "        [ \"$position\" = 3 ] && mapfile -t COMPREPLY < <(compgen -W '",
                  parent);
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (gn_cli_in_group(c, parent))
            (void)fprintf(out, " %s", gn_cli_last_word(c));
    (void)fputs("' -- \"$word\") && return\n    fi\n", out);
}

static void put_options(FILE *out, const struct gn_cli_option *o)
{
    for (; o && o->name; o++) {
        if (o->letter)
            (void)fprintf(out, " -%c", o->letter);
        (void)fprintf(out, " --%s", o->name);
    }
}

/* Prints a bash case for each option of `run` that accepts a fixed set of words. */
static void put_choices(FILE *out)
{
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)k);
        if (row->type != GN_CONF_CHOICE || !row->flag)
            continue;
        (void)fprintf(out, "    --%s) mapfile -t COMPREPLY < <(compgen -W '", row->flag);
        for (const char *p = row->choices; *p; p++)
            (void)fputc(*p == '|' ? ' ' : *p, out);
        (void)fputs("' -- \"$word\"); return ;;\n", out);
    }
}

/* Prints the start of the bash function, which finds the command after the global options. */
static void put_bash_start(FILE *out)
{
    (void)fputs(
        "# bash completion for ghostnet; made by 'ghostnet help --completion'\n"
        "_ghostnet() {\n"
        "    local word=${COMP_WORDS[COMP_CWORD]} last=${COMP_WORDS[COMP_CWORD-1]}\n"
        "    local at=1 # the index of the command, after the global options\n"
        "    while [ \"$at\" -lt \"$COMP_CWORD\" ] && [ \"${COMP_WORDS[at]:0:1}\" = - ]; do\n"
        "        case ${COMP_WORDS[at]} in\n"
        "        --data-dir | --timeout) [ \"${COMP_WORDS[at+1]-}\" = = ] && at=$((at + 3)) || at=$((at + 2)) ;;\n"
        "        *) at=$((at + 1)) ;;\n"
        "        esac\n"
        "    done\n"
        "    local first=${COMP_WORDS[at]-} second=${COMP_WORDS[at+1]-} seconds='' options=''\n"
        "    local position=$((COMP_CWORD - at + 1))\n"
        "    COMPREPLY=()\n"
        "    case $first in\n",
        out);
}

void gn_cli_help_completion(FILE *out, const struct gn_cli_command *commands)
{
    put_bash_start(out);
    put_second_words(out, commands);
    (void)fputs(
        "    esac\n"
        "    if [ \"$position\" -gt 1 ] && [ \"${word:0:1}\" != - ]; then\n"
        "        local name quoted\n"
        "        while IFS= read -r name; do\n"
        "            printf -v quoted %q \"$name\"\n"
        "            [[ $quoted == \"$word\"* ]] && COMPREPLY+=(\"$quoted\")\n"
        "        done < <(\"${COMP_WORDS[0]}\" help --suggest -- \"${COMP_WORDS[@]:1:COMP_CWORD-1}\" 2>/dev/null)\n"
        "        [ \"${#COMPREPLY[@]}\" = 0 ] || return 0\n"
        "    fi\n"
        "    if [ \"$position\" = 1 ]; then\n"
        "        mapfile -t COMPREPLY < <(compgen -W '",
        out);
    put_first_words(out, commands);
    (void)fputs("' -- \"$word\")\n"
                "        return\n"
                "    elif [ \"$position\" = 2 ] && [ -n \"$seconds\" ]; then\n"
                "        mapfile -t COMPREPLY < <(compgen -W \"$seconds\" -- \"$word\")\n"
                "        return\n"
                "    fi\n"
                "    [ -n \"$seconds\" ] && first=\"$first $second\"\n",
                out);
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (!c->run)
            put_actions(out, commands, c->name);
    (void)fputs("    case $first in\n", out);
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        (void)fprintf(out, "    '%s') options='", c->name);
        put_options(out, c->options);
        (void)fputs("' ;;\n", out);
    }
    (void)fputs("    *) return ;;\n"
                "    esac\n"
                "    case $last in\n",
                out);
    put_choices(out);
    (void)fputs(
        "    --want) mapfile -t COMPREPLY < <(compgen -W 'nodes value providers' -- \"$word\"); return ;;\n"
        "    --completion | completion) mapfile -t COMPREPLY < <(compgen -W 'bash zsh fish' -- \"$word\"); return ;;\n"
        "    --data-dir) mapfile -t COMPREPLY < <(compgen -d -- \"$word\"); return ;;\n"
        "    esac\n"
        "    case $word in\n"
        "    -*) mapfile -t COMPREPLY < <(compgen -W \"$options",
        out);
    put_options(out, gn_cli_globals);
    (void)fputs("\" -- \"$word\") ;;\n"
                "    *) [ \"$first\" = help ] && mapfile -t COMPREPLY < <(compgen -W 'all completion config.ini",
                out);
    put_first_words(out, commands);
    (void)fputs("' -- \"$word\") ;;\n"
                "    esac\n"
                "    return 0 # nothing offered: bash completes file names\n"
                "}\n"
                "complete -o default -F _ghostnet ghostnet\n",
                out);
}

/* ---- zsh and fish ---------------------------------------------------------------------------------------------- */

/* Prints `text` for use inside single quotes, with a backslash before each character that occurs in `special`. */
static void put_quoted(FILE *out, const char *text, size_t len, const char *special)
{
    for (size_t i = 0; i < len && text[i]; i++) {
        if (text[i] == '\'')
            (void)fputs("'\\''", out);
        else
            (void)fprintf(out, "%s%c", strchr(special, text[i]) ? "\\" : "", text[i]);
    }
}

/* Returns the words that option `o` accepts, separated by '|', or NULL if its value is free-form. */
static const char *values_of(const struct gn_cli_option *o)
{
    enum gn_config_key key;
    const struct gn_config_row *row = gn_config_by_flag(o->name, &key);
    if (row && row->type == GN_CONF_CHOICE)
        return row->choices;
    return strcmp(o->name, "want") == 0 ? "nodes|value|providers" : NULL;
}

static bool takes_path(const struct gn_cli_option *o)
{
    return o->metavar && (strcmp(o->metavar, "FILE") == 0 || strcmp(o->metavar, "PATH") == 0);
}

static void put_zsh_option(FILE *out, const struct gn_cli_option *o)
{
    const char *values = values_of(o);
    (void)fprintf(out, "            '--%s%s[", o->name, o->metavar ? "=" : "");
    put_quoted(out, o->help, strlen(o->help), "[]:\\");
    (void)fputc(']', out);
    if (o->metavar) {
        (void)fputc(':', out);
        put_quoted(out, o->metavar, strlen(o->metavar), ":\\");
        (void)fputc(':', out);
    }
    if (values) {
        (void)fputc('(', out);
        for (; *values; values++)
            (void)fputc(*values == '|' ? ' ' : *values, out);
        (void)fputc(')', out);
    } else if (o->metavar && strcmp(o->metavar, "DIR") == 0) {
        (void)fputs("_files -/", out);
    } else if (takes_path(o)) {
        (void)fputs("_files", out);
    }
    (void)fputs("' \\\n", out);
}

static void put_zsh_options(FILE *out, const struct gn_cli_option *o)
{
    for (; o && o->name; o++)
        put_zsh_option(out, o);
}

static bool takes_files(const struct gn_cli_command *c)
{
    return strstr(c->args, "PATH") || strstr(c->args, "FILE") || strstr(c->args, "SCENARIO") || strstr(c->args, "PLAN");
}

/* Prints "word:description" for each subcommand of `group`, or for each top-level command if `group` is NULL. */
static void put_zsh_commands(FILE *out, const struct gn_cli_command *commands, const char *group)
{
    const char *last = "";
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        const char *word = group ? c->name + strlen(group) + 1 : c->name;
        const size_t len = strcspn(word, " ");
        if ((group && !gn_cli_in_group(c, group)) || (strncmp(last, word, len) == 0 && last[len] == ' '))
            continue;
        last = word;
        (void)fprintf(out, "            '%.*s:", (int)len, word);
        if (word[len] == ' ')
            (void)fprintf(out, "%.*s commands", (int)len, word);
        else
            put_quoted(out, c->summary, strlen(c->summary), ":\\");
        (void)fputs("'\n", out);
    }
}

/* Prints the case that completes a subcommand of `group`, or appends the typed subcommand to the name. */
static void put_zsh_group(FILE *out, const struct gn_cli_command *commands, const char *group)
{
    (void)fprintf(out, "    '%s')\n        if (( CURRENT == 3 )); then\n            words_of=(\n", group);
    put_zsh_commands(out, commands, group);
    (void)fputs("            )\n            _describe command words_of\n            return\n        fi\n"
                "        command=\"$command $words[3]\"\n        shift words\n        (( CURRENT-- ));;\n",
                out);
}

void gn_cli_help_zsh(FILE *out, const struct gn_cli_command *commands)
{
    const char *group = "";
    (void)fputs("#compdef ghostnet\n"
                "# zsh completion for ghostnet; made by 'ghostnet help --completion zsh'\n"
                "_ghostnet() {\n"
                "    local -a words_of\n"
                "    local command=$words[2]\n"
                "    if (( CURRENT > 2 )) && [[ $PREFIX != -* ]]; then\n"
                "        words_of=(${(f)\"$($words[1] help --suggest -- ${(Q)words[2,CURRENT-1]} 2>/dev/null)\"})\n"
                "        (( $#words_of )) && compadd -a words_of && return\n"
                "    fi\n"
                "    if (( CURRENT == 2 )); then\n"
                "        words_of=(\n",
                out);
    put_zsh_commands(out, commands, NULL);
    (void)fputs("            '" DEVICES_WORD ":" DEVICES_SUMMARY "'\n", out);
    (void)fputs("        )\n        _describe command words_of\n        return\n    fi\n    case $command in\n", out);
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        const size_t len = strcspn(c->name, " ");
        char word[32];
        if (c->name[len] == '\0' || (strncmp(group, c->name, len) == 0 && group[len] == ' '))
            continue;
        group = c->name;
        (void)snprintf(word, sizeof word, "%.*s", (int)len, c->name);
        put_zsh_group(out, commands, word);
    }
    (void)fputs("    esac\n    [[ $words[3] == -* ]] || case $command in\n", out);
    for (const struct gn_cli_command *c = commands; c->name; c++)
        if (!c->run)
            put_zsh_group(out, commands, c->name);
    (void)fputs("    esac\n    shift words\n    (( CURRENT-- ))\n    case $command in\n", out);
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        (void)fprintf(out, "    '%s')\n        _arguments -s \\\n", c->name);
        put_zsh_options(out, c->options);
        put_zsh_options(out, gn_cli_globals);
        (void)fprintf(out, "            '*:argument:%s';;\n", takes_files(c) ? "_files" : "");
    }
    (void)fputs("    esac\n}\nif [ \"$funcstack[1]\" = _ghostnet ]; then _ghostnet \"$@\"; else compdef _ghostnet "
                "ghostnet; fi\n",
                out);
}

static void put_fish_options(FILE *out, const char *condition, const struct gn_cli_option *o)
{
    for (; o && o->name; o++) {
        const char *values = values_of(o);
        const bool path = takes_path(o) || (o->metavar && strcmp(o->metavar, "DIR") == 0);
        (void)fprintf(out, "complete -c ghostnet%s -l %s%s", condition, o->name,
                      !o->metavar ? ""
                      : path      ? " -r -F"
                                  : " -x");
        if (o->letter)
            (void)fprintf(out, " -s %c", o->letter);
        if (values) {
            (void)fputs(" -a '", out);
            for (; *values; values++)
                (void)fputc(*values == '|' ? ' ' : *values, out);
            (void)fputc('\'', out);
        } else if (o->metavar && !path) {
            (void)fputs(" -a '(__ghostnet_names)'", out);
        }
        (void)fputs(" -d '", out);
        put_quoted(out, o->help, strlen(o->help), "\\");
        (void)fputs("'\n", out);
    }
}

void gn_cli_help_fish(FILE *out, const struct gn_cli_command *commands)
{
    const char *group = "";
    (void)fputs("# fish completion for ghostnet; made by 'ghostnet help --completion fish'\n"
                "function __ghostnet_at\n"
                "    set -l words (commandline -opc)\n"
                "    test \"$words[2..-1]\" = \"$argv\"\n"
                "end\n"
                "function __ghostnet_in\n"
                "    set -l words (commandline -opc)\n"
                "    string match -q -- \"$argv *\" \"$words[2..-1] \"\n"
                "end\n"
                "function __ghostnet_names\n"
                "    set -l words (commandline -opc)\n"
                "    $words[1] help --suggest -- $words[2..-1] 2>/dev/null\n"
                "end\n"
                "complete -c ghostnet -f -a '(__ghostnet_names)'\n",
                out);
    for (const struct gn_cli_command *c = commands; c->name; c++) {
        const size_t len = strcspn(c->name, " ");
        const bool first = !(strncmp(group, c->name, len) == 0 && group[len] == ' ');
        char condition[96];
        if (c->name[len] == '\0' || first) {
            (void)fprintf(out, "complete -c ghostnet -n __ghostnet_at -a %.*s -d '", (int)len, c->name);
            put_quoted(out, c->name[len] ? "group of commands" : c->summary, 200, "\\");
            (void)fputs("'\n", out);
        }
        group = c->name[len] ? c->name : group;
        if (c->name[len]) {
            (void)fprintf(out, "complete -c ghostnet -n '__ghostnet_at %.*s' -a %s -d '",
                          (int)(gn_cli_last_word(c) - c->name - 1), c->name, gn_cli_last_word(c));
            put_quoted(out, c->summary, 200, "\\");
            (void)fputs("'\n", out);
        }
        (void)snprintf(condition, sizeof condition, " -n '__ghostnet_%s %s'", c->run ? "in" : "at", c->name);
        put_fish_options(out, condition, c->options);
        if (takes_files(c))
            (void)fprintf(out, "complete -c ghostnet%s -F\n", condition);
    }
    (void)fputs("complete -c ghostnet -n __ghostnet_at -a " DEVICES_WORD " -d '" DEVICES_SUMMARY "'\n", out);
    put_fish_options(out, "", gn_cli_globals);
}
