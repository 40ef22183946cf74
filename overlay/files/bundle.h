/* overlay/files/bundle.h - the bundle, which carries a file or a folder from a client to its node as one byte stream.
 *
 * A bundle is a sequence of records in manifest order (manifest.h). A record is the header "MODE SIZE PATH" with a
 * final NUL, followed by SIZE bytes. MODE is st_mode in octal, and describes a regular file, an empty folder, or a
 * symbolic link, whose bytes are its target. PATH is
 * relative, and may contain any bytes. A single file is one record with an empty PATH.
 *
 * A first record with MODE 0 and an empty PATH is not an entry. It holds the patterns that the client has excluded.
 */
#ifndef GN_OVERLAY_FILES_BUNDLE_H
#define GN_OVERLAY_FILES_BUNDLE_H

#include "overlay/files/manifest_path.h"

#define GN_BUNDLE_HEADER_MAX (GN_NAME_PATH_MAX + 32U)
#define GN_BUNDLE_PATTERNS_MAX 32768U

struct gn_bundle_record {
    bool folder, symlink, patterns;
    uint32_t permissions; /* The lowest nine bits of the mode. */
    uint64_t size;
    const char *path;
};

/* Writes a record's header including its NUL, and returns its length. The path has at most GN_NAME_PATH_MAX bytes. */
size_t gn_bundle_header(char out[GN_BUNDLE_HEADER_MAX], const struct gn_bundle_record *record);

/* A zeroed struct is at the start of a bundle. */
struct gn_bundle_reader {
    struct gn_bundle_record record;    /* The current record. Its path is valid until the next call. */
    char coded[GN_NAME_PATH_MAX + 1U]; /* The record's path in the manifest's encoding. */
    uint64_t left;                     /* Number of the record's bytes that have not been read. */
    const char *problem;               /* Explains why the bundle was rejected. */
    char header[GN_BUNDLE_HEADER_MAX];
    size_t header_len;
    size_t records, path_bytes;
};

enum gn_bundle_event {
    GN_BUNDLE_MORE,     /* The consumed input did not complete the header of an entry. */
    GN_BUNDLE_RECORD,   /* A header is complete. */
    GN_BUNDLE_DATA,     /* `data` holds the next bytes of the current record. */
    GN_BUNDLE_PATTERNS, /* `data` holds the next bytes of the patterns. */
    GN_BUNDLE_INVALID,  /* The bundle is malformed, or exceeds the limits of a manifest. This state is final. */
};
/* Consumes bytes from the start of `input`, which must not be empty. `data` points into the input. */
enum gn_bundle_event gn_bundle_read(struct gn_bundle_reader *r, struct gn_slice *data, struct gn_slice *input);
/* Returns true if the bundle is valid and may end here. */
bool gn_bundle_is_complete(const struct gn_bundle_reader *r);

#endif
