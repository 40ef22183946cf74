/* node/spaces/topics/assembly.c - copies consecutive parts into one buffer. */
#include "node/spaces/topics/assembly.h"

#include <string.h>

#include "base/os_clock.h"

#define PART_WAIT GN_MINUTES(3) /* This exceeds the time for which gossip waits for a missing message. */

void gn_assembly_clear(struct gn_assembly *a, const struct gn_spaces_env *env)
{
    if (a->total > 0)
        gn_topics_release(env->topics, a->total);
    gn_alloc_free(env->alloc, a->bytes);
    *a = (struct gn_assembly){0};
}

bool gn_assembly_add(struct gn_assembly *a, const struct gn_spaces_env *env, const struct gn_envelope *part)
{
    if (part->offset == 0) {
        gn_assembly_clear(a, env);
        if (!gn_topics_reserve(env->topics, part->total))
            return false;
        *a = (struct gn_assembly){
            .bytes = gn_alloc_zeroed(env->alloc, 1, part->total), .total = part->total, .number = part->number};
    }
    if (!a->bytes || part->number != a->number || part->total != a->total || part->offset != a->len) {
        gn_assembly_clear(a, env);
        return false;
    }
    memcpy(a->bytes + a->len, part->data.data, part->data.len);
    a->len += part->data.len;
    a->expires = gn_time_add(gn_os_clock_now(), PART_WAIT);
    return a->len == a->total;
}
