/* node/spaces/topics/assembly.h - joins the parts of one publisher's long message.
 *
 * gn_topics_reserve limits the memory of all assemblies. A zeroed struct is an empty assembly.
 */
#ifndef GN_NODE_SPACES_TOPICS_ASSEMBLY_H
#define GN_NODE_SPACES_TOPICS_ASSEMBLY_H

#include "node/spaces/env.h"
#include "node/spaces/topics/envelope.h"

struct gn_assembly {
    uint8_t *bytes;
    size_t len, total;
    uint64_t number;
    gn_time_us expires; /* The owner clears an assembly that has not grown by this time. */
};

/* Adds a part, and returns true if the message is complete. The message is discarded if a part is missing, or if there
 * is no memory. */
bool gn_assembly_add(struct gn_assembly *a, const struct gn_spaces_env *env, const struct gn_envelope *part);
void gn_assembly_clear(struct gn_assembly *a, const struct gn_spaces_env *env);

#endif
