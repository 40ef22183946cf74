/* cli/commands/files/follow_state.c - prints and parses the state of `follow` as one line of JSON. */
#include "cli/commands/files/follow_state.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"

bool gn_follow_is_id(const char *name)
{
    struct gn_id id;
    char printed[GN_ID_TEXT_LEN + 1U];
    if (gn_id_parse(&id, name, strlen(name)))
        return false;
    gn_id_print(printed, &id);
    return strcmp(printed, name) == 0;
}

enum gn_err gn_follow_version_parse(struct gn_follow_version *out, const char *text, size_t len)
{
    struct gn_file_link link;
    *out = (struct gn_follow_version){.id = ""};
    if (gn_file_link_parse(&link, text, len))
        return GN_E_INVALID;
    if (!link.folder)
        return GN_E_UNSUPPORTED;
    gn_id_print(out->id, &link.root);
    gn_file_link_print(out->link, &link);
    return GN_OK;
}

size_t gn_follow_state_print(char out[GN_FOLLOW_STATE_MAX], const struct gn_follow_state *state)
{
    /* A canonical link needs no escapes. The link is last, so that the other fields and its id share a disk sector. */
    const int len =
        snprintf(out, GN_FOLLOW_STATE_MAX, "{\"format\":%d,\"done\":%s,\"previous\":\"%s\",\"link\":\"%s\"}\n",
                 GN_FOLLOW_FORMAT, state->done ? "true" : "false", state->previous, state->version.link);
    GN_CHECK(len > 0 && (size_t)len < GN_FOLLOW_STATE_MAX);
    return (size_t)len;
}

enum gn_err gn_follow_state_parse(struct gn_follow_state *out, const char *text, size_t len)
{
    const char *end = memchr(text, '\n', len), *previous = NULL, *link = NULL;
    json_auto_t *line = end ? json_loadb(text, (size_t)(end - text), 0, NULL) : NULL;
    const json_int_t format = json_integer_value(json_object_get(line, "format"));
    int done = 0;
    *out = (struct gn_follow_state){.done = false};
    if (format > GN_FOLLOW_FORMAT)
        return GN_E_UNSUPPORTED;
    if (format != GN_FOLLOW_FORMAT ||
        json_unpack(line, "{s:b,s:s,s:s}", "done", &done, "previous", &previous, "link", &link) != 0 ||
        (*previous && !gn_follow_is_id(previous)) || gn_follow_version_parse(&out->version, link, strlen(link)))
        return GN_E_MALFORMED;
    (void)snprintf(out->previous, sizeof out->previous, "%s", previous);
    out->done = done != 0;
    return GN_OK;
}
