/* overlay/provider_commands.h - the commands that page through a list of providers, and that withdraw a record.
 *
 * These flags and functions extend enum gn_command_flags, struct gn_command and struct gn_op_event, which are frozen.
 */
#ifndef GN_OVERLAY_PROVIDER_COMMANDS_H
#define GN_OVERLAY_PROVIDER_COMMANDS_H

#include "overlay/io.h"

/* For GN_CMD_GET_PROVIDERS: after the lookup, read the list of one holder until 64 providers are known. */
#define GN_CMDF_FILL_FROM_PAGES (1U << 9)
#define GN_CMDF_NEXT_PAGES (1U << 10) /* Set by gn_provider_cursor_command. */
/* For GN_CMD_PROVIDE: make the holders delete this node's record. Does nothing if the node provides the content. */
#define GN_CMDF_WITHDRAW (1U << 11)

#define GN_PROVIDER_BATCH 24U /* Maximum number of providers that gn_provider_cursor_command reports. */

/* A position in the list of one holder, which may be this node. */
struct gn_provider_cursor {
    struct gn_contact holder; /* The id is zero if nothing is left to read. */
    uint64_t position;
};

/* Returns the cursor in the GN_OPEV_DONE event of a GN_CMD_GET_PROVIDERS. After a lookup, that is the start of a random
 * holder's list. After gn_provider_cursor_command, it is the rest of the list. */
static inline struct gn_provider_cursor gn_provider_cursor_of(const struct gn_op_event *done)
{
    return (struct gn_provider_cursor){.holder = done->stored_by, .position = done->round.copies};
}

static inline void gn_provider_cursor_store(struct gn_op_event *done, const struct gn_provider_cursor *cursor)
{
    done->stored_by = cursor->holder;
    done->round.copies = cursor->position;
}

/* Returns the command that reports the next providers of `key`, without a lookup. */
static inline struct gn_command gn_provider_cursor_command(const struct gn_provider_cursor *cursor,
                                                           const struct gn_id *key)
{
    return (struct gn_command){.type = GN_CMD_GET_PROVIDERS,
                               .flags = GN_CMDF_NEXT_PAGES,
                               .contact = cursor->holder,
                               .target = *key,
                               .cas_seq = cursor->position};
}

#endif
