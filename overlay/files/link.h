/* overlay/files/link.h - links to shared content (docs/protocol/files.md, "Links").
 *
 *   ghost:<root>?name=...&size=...&kind=folder&peer=ID@HOST:PORT&peer=...
 *
 * <root> is the content id as 52 characters of base32. The parameters are hints, and fetched data is verified
 * against the content id alone. Unknown parameters are skipped, so that later releases can add more.
 *
 * The link of a restricted share has "/restricted" after <root>. Earlier releases reject such a link, which keeps them
 * from serving the content to other peers. "/symlinks" follows if the folder has symbolic links, because those
 * releases would save its manifest as a file.
 */
#ifndef GN_OVERLAY_FILES_LINK_H
#define GN_OVERLAY_FILES_LINK_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "base/name.h"
#include "overlay/files/patch.h"
#include "overlay/files/private.h"

#define GN_FILE_LINK_MAX 4096U    /* Maximum length of a link without its NUL. */
#define GN_FILE_LINK_PEERS_MAX 8U /* Maximum number of peers in a link. Further peers are skipped. */

struct gn_file_link {
    struct gn_id root;
    /* Set by kind=folder in the link. The content is then a manifest, which lists the files of a folder. */
    bool folder;
    /* Set by public=1 in the link. The content is then announced in the DHT under its real id, and may be looked up
     * by that id. */
    bool is_public;
    bool restricted; /* The content is shared with named peers only, so a downloader must not serve or announce it. */
    bool executable; /* Set by exec=1 in the link of a single file. A folder's manifest marks its own files. */
    bool has_symlinks;
    bool has_size;
    uint64_t size; /* Size of the file, or the total size of the folder's files. */
    /* The sanitized name for display, or an empty string if the link has no name. */
    char name[GN_NAME_COMPONENT_MAX + 1U];
    /* The unsanitized file name, or an empty string if the `name` field is also the file name. It never contains
     * '/', and is never "." or "..". */
    char file_name[GN_NAME_COMPONENT_MAX + 1U];
    /* Lists the files that are readable only by their owner on the sharing machine. For a folder, the format is that
     * of overlay/files/private.h. For a single file, any non-empty value marks the file as private. */
    char private_files[GN_PRIVATE_MAX + 1U];
    /* Lists a folder's files that the other users cannot read on the sharing machine, in the same format. */
    char protected_files[GN_PRIVATE_MAX + 1U];
    struct gn_private_ref bitmap; /* Set by bitmap=ROOT.LENGTH in the link. */
    struct gn_patch_ref patch;    /* Set by patch=ROOT.LENGTH in the link. */
    struct gn_contact peers[GN_FILE_LINK_PEERS_MAX];
    size_t peers_len;
};

/* Parses a pasted link (base/pasted.h) or a bare id. Returns GN_E_INVALID for a missing id or a broken escape, and
 * GN_E_LIMIT if the link is longer than GN_FILE_LINK_MAX. An invalid size or peer is skipped. A peer must have a
 * numeric address. */
GN_MUST_CHECK enum gn_err gn_file_link_parse(struct gn_file_link *out, const char *text, size_t len);
/* Writes the link as a NUL-terminated string. Values contain only letters, digits and -._~:@[]%, so that shells,
 * mail and chat programs leave them intact. */
void gn_file_link_print(char out[GN_FILE_LINK_MAX + 1U], const struct gn_file_link *link);

#endif
