/* cli/commands/files/follow_state.h - the contents of the file DIR/.ghostnet-follow (docs/reference/follow.md). */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_STATE_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_STATE_H

#include "overlay/files/link.h"

#define GN_FOLLOW_FORMAT 1
#define GN_FOLLOW_STATE_MAX (GN_FILE_LINK_MAX + 256U)

/* A version of the followed folder. Both strings are empty if there is no version. */
struct gn_follow_version {
    char id[GN_ID_TEXT_LEN + 1U];
    char link[GN_FILE_LINK_MAX + 1U];
};

struct gn_follow_state {
    struct gn_follow_version version;   /* The target of the latest switch, which a crash may have prevented. */
    char previous[GN_ID_TEXT_LEN + 1U]; /* The version before that switch, or an empty string. */
    bool done;                          /* True if the command has succeeded since that switch. */
};

/* Returns true if `name` is a content id in the spelling that gn_id_print uses. */
bool gn_follow_is_id(const char *name);
/* Fills `out` with the canonical form of a link. Returns GN_E_UNSUPPORTED if the link does not show a folder, and
 * GN_E_INVALID if the text is not a link. `out` is empty after an error. */
GN_MUST_CHECK enum gn_err gn_follow_version_parse(struct gn_follow_version *out, const char *text, size_t len);
/* Returns the length of the text. `state` must have a version. */
size_t gn_follow_state_print(char out[GN_FOLLOW_STATE_MAX], const struct gn_follow_state *state);
/* Parses the first line of `text`, because the rest of a longer state may follow that line. Returns GN_E_UNSUPPORTED
 * for a later format, and GN_E_MALFORMED for damaged text. `out` is empty after an error. */
GN_MUST_CHECK enum gn_err gn_follow_state_parse(struct gn_follow_state *out, const char *text, size_t len);

#endif
