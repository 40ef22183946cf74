/* cli/commands/files/follow_state.h - the contents of the file DIR/.ghostnet-follow (docs/reference/follow.md). */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_STATE_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_STATE_H

#include "node/files/selection.h"
#include "overlay/files/link.h"

#define GN_FOLLOW_FORMAT 3
#define GN_FOLLOW_NAME_MAX 64U    /* The size of the name of a version's directory, with its NUL. */
#define GN_FOLLOW_DIGEST_MAX 17U  /* The size of a short hash as text, with its NUL. */
#define GN_FOLLOW_PROCESS_MAX 96U /* The size of the text that identifies a process, with its NUL. */
/* Each version whose command never succeeds needs a record. Beyond this limit, the oldest of those are forgotten. */
#define GN_FOLLOW_VERSIONS_MAX 32U
/* JSON needs up to six characters for one byte of a pattern. */
#define GN_FOLLOW_STATE_MAX (GN_FILE_LINK_MAX + 1024U + GN_FOLLOW_VERSIONS_MAX * 320U + 6U * GN_FILES_ONLY_BYTES)

/* The folder that a key names. All strings are empty if there is none. */
struct gn_follow_release {
    char id[GN_ID_TEXT_LEN + 1U];
    char link[GN_FILE_LINK_MAX + 1U];
    /* A hash of the parts of the link that decide who can read the files. The content id does not cover those parts. */
    char access[GN_FOLLOW_DIGEST_MAX];
    char discovery_key[GN_ID_TEXT_LEN + 1U];
    uint64_t size;
    bool is_restricted;
};

/* A directory that holds a release. */
struct gn_follow_version {
    char name[GN_FOLLOW_NAME_MAX];
    char id[GN_ID_TEXT_LEN + 1U];
    char access[GN_FOLLOW_DIGEST_MAX]; /* Empty for the previous version of format 1, whose link is unknown. */
    bool is_used;                      /* `current` has named the directory, so a program may have written into it. */
    /* The start of the download, and the first switch. Version 0.9.0 has stored the end of the command instead. The
     * times are nanoseconds of the file system's clock, and both are 0 if the range is unknown. */
    int64_t installed_from, installed_until;
};

/* The newest state of the key that this directory has seen. */
struct gn_follow_mark {
    char key[GN_FOLLOW_DIGEST_MAX]; /* A hash of the space's id and the key, or an empty string. */
    uint64_t version;
    uint64_t cursor; /* A cursor of the replica that had this version. */
};

struct gn_follow_state {
    char link[GN_FILE_LINK_MAX + 1U];    /* The link of the latest switch, or an empty string. */
    char current[GN_FOLLOW_NAME_MAX];    /* The target of that switch, which a crash may have prevented. */
    char previous[GN_FOLLOW_NAME_MAX];   /* The last version with other content whose command has succeeded. */
    bool done;                           /* True if the command has succeeded since the latest switch. */
    char process[GN_FOLLOW_PROCESS_MAX]; /* The command that may still be running, or an empty string. */
    char only[GN_FILES_ONLY_BYTES + 1U]; /* The patterns of --only, one on each line. They apply to all versions. */
    struct gn_follow_mark mark;
    struct gn_follow_version versions[GN_FOLLOW_VERSIONS_MAX]; /* Oldest first. */
    size_t versions_len;
};

/* Returns true for the name of a version's directory, which is an id that a dot and a number may follow. */
bool gn_follow_is_version_name(const char *name);
/* Writes a short hash of `bytes` as text. */
void gn_follow_digest(char out[GN_FOLLOW_DIGEST_MAX], struct gn_slice bytes);
/* Fills `out` from a link. Returns GN_E_UNSUPPORTED if the link does not show a folder, and GN_E_INVALID if the text is
 * not a link. `out` is empty after an error. */
GN_MUST_CHECK enum gn_err gn_follow_release_parse(struct gn_follow_release *out, const char *text, size_t len);
/* Returns true if `version` has the files of `release`, with the same permissions. */
bool gn_follow_version_holds(const struct gn_follow_version *version, const struct gn_follow_release *release);

/* Returns the record of the directory `name`, or NULL. */
const struct gn_follow_version *gn_follow_state_find(const struct gn_follow_state *state, const char *name);
/* Fills `out` with one line of JSON, and returns its length. Returns 0 if there is no memory. */
size_t gn_follow_state_print(char out[GN_FOLLOW_STATE_MAX], const struct gn_follow_state *state);
/* Parses the first line of `text`, because the rest of a longer state may follow that line. Accepts the formats 1 to
 * 3. Returns GN_E_UNSUPPORTED for a later format, and GN_E_MALFORMED for damaged text. `out` is empty after an error.
 */
GN_MUST_CHECK enum gn_err gn_follow_state_parse(struct gn_follow_state *out, const char *text, size_t len);

#endif
