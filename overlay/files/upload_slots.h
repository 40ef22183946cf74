/* overlay/files/upload_slots.h - limits the number of downloaders that a provider serves concurrently.
 *
 * A downloader can pass a block on only when the block is complete. A slow uplink that is divided among many
 * downloaders completes no block for a long time, so the provider serves a few and lets the others retry.
 *
 * The limit must never leave the uplink idle. The limit therefore grows while the upload rate rises or is far below
 * its peak, and shrinks while the rate stays near the peak. A fast uplink has one slot for every 256 KiB/s.
 */
#ifndef GN_OVERLAY_FILES_UPLOAD_SLOTS_H
#define GN_OVERLAY_FILES_UPLOAD_SLOTS_H

#include <stdint.h>

#include "base/time.h"

#define GN_UPLOAD_SLOTS_MIN 3U

/* A zeroed struct is ready for use. */
struct gn_upload_slots {
    uint32_t limit;
    uint64_t peak;      /* The highest upload rate in bytes per second. */
    gn_time_us since;   /* The start of the current measurement. */
    uint64_t delivered; /* The argument of that name at the start of the measurement. */
};

/* Returns true if another block may be sent while `busy` downloaders are receiving blocks. `delivered` is the number of
 * bytes that all downloaders have acknowledged so far. */
bool gn_upload_slots_admit(struct gn_upload_slots *s, uint32_t busy, uint64_t delivered, gn_time_us now);

#endif
