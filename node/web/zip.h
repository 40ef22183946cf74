/* node/web/zip.h - encodes the records of an uncompressed ZIP archive (PKWARE's APPNOTE 6.3). The module does no I/O.
 *
 * An archive is the header, the data and the descriptor of each member, then a directory entry for each member, and
 * then the end record. The CRC-32 is not part of the header, so a file is read only once. No record's length depends on
 * the CRC-32, so every offset is known in advance. ZIP64 fields appear only where a value needs them.
 *
 * A reader that cannot seek accepts a descriptor only after deflated data, which marks its own end. The data is
 * therefore framed as the stored blocks of RFC 1951, section 3.2.4.
 */
#ifndef GN_NODE_WEB_ZIP_H
#define GN_NODE_WEB_ZIP_H

#include "base/slice.h"

#define GN_ZIP_RECORD_MAX 128U    /* Maximum length of a record, without the member's name. */
#define GN_ZIP_BLOCK_BYTES 61440U /* The data in each block but the last. This is a multiple of the page size. */
#define GN_ZIP_BLOCK_HEADER 5U

struct gn_zip_member {
    const char *name; /* A relative path in UTF-8. A folder's name has no final slash. */
    uint64_t size;
    uint32_t modified; /* Seconds since 1970. */
    uint32_t dos_time; /* The result of gn_zip_dos_time. */
    uint32_t crc;
    uint16_t permissions; /* The lowest nine bits of the mode. */
    bool is_folder;
};

/* Returns the local date and time of `modified` in the format of MS-DOS, which starts in 1980. */
uint32_t gn_zip_dos_time(uint32_t modified);

void gn_zip_header(struct gn_writer *w, const struct gn_zip_member *m);
/* Returns the total length of the member's blocks. An empty member has neither blocks nor a descriptor. */
uint64_t gn_zip_framed_size(const struct gn_zip_member *m);
/* Writes the header of the block that starts at `offset` of the file. */
void gn_zip_block_header(struct gn_writer *w, const struct gn_zip_member *m, uint64_t offset);
void gn_zip_descriptor(struct gn_writer *w, const struct gn_zip_member *m);
/* `offset` is the position of the member's header. */
void gn_zip_directory_entry(struct gn_writer *w, const struct gn_zip_member *m, uint64_t offset);
void gn_zip_end(struct gn_writer *w, uint64_t members, uint64_t directory_offset, uint64_t directory_len);

#endif
