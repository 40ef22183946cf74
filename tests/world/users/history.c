/* tests/world/users/history.c - decides which acknowledged writes docs/guides/spaces.md promises to keep. */
#include "tests/world/users/history.h"

#include "overlay/spaces/version.h"

void history_add_sighting(struct history *h, unsigned node, unsigned key, uint64_t version)
{
    if (h->sightings_len < SIGHTINGS_MAX)
        h->sightings[h->sightings_len++] =
            (struct sighting){.node = node, .key = key, .version = version, .at = scheduler_now()};
}

void history_forget(struct history *h, unsigned node, gn_time_us since)
{
    for (size_t i = 0; i < h->sightings_len; i++)
        if (h->sightings[i].node == node && h->sightings[i].at >= since)
            h->sightings[i].at = GN_TIME_NEVER;
}

void history_check_condition(const struct history *h, const struct write *w)
{
    if (w->version <= w->if_version)
        world_fail("conditional-write", "node %u replaced key k%u with a version that is not newer", w->node, w->key);
    for (const struct write *other = h->writes; other < h->writes + h->writes_len; other++)
        if (other != w && other->state == WRITE_ACKNOWLEDGED && other->node == w->node && other->key == w->key &&
            other->if_version == w->if_version)
            world_fail("conditional-write", "node %u accepted two writes that required version %llu of key k%u",
                       w->node, (unsigned long long)w->if_version, w->key);
}

/* A revocation collects entries from the members that the owner knows. The writer's own node counts only if the owner
 * reported that it had reached that node. On other members, an entry with a later date may become a conflict. */
static bool is_collected(const struct history *h, const struct write *w, unsigned holder)
{
    const struct revocation *r = &h->revocations[w->node];
    if (holder == w->node)
        return r->reached_writer;
    return holder == h->owner || (r->knew_members && w->version <= r->earliest);
}

enum duty { MAY_VANISH, KEEP_OR_LIST, KEEP };

/* A write must survive if some replica that still exists has held it. It may become a conflict if its writer was
 * revoked, unless the revocation has collected it from such a replica. */
static enum duty duty_for(const struct history *h, const struct write *w)
{
    const struct revocation *r = &h->revocations[w->node];
    enum duty duty = MAY_VANISH;
    if (w->state != WRITE_ACKNOWLEDGED || w->expires || r->erase)
        return MAY_VANISH;
    for (const struct sighting *s = h->sightings; s < h->sightings + h->sightings_len; s++) {
        if (s->key != w->key || s->version != w->version || s->at == GN_TIME_NEVER)
            continue;
        if (r->state == NOT_REVOKED || (!r->abandoned && s->at < r->requested_at && is_collected(h, w, s->node)))
            return KEEP;
        duty = KEEP_OR_LIST;
    }
    return duty;
}

static bool may_replace(const struct write *w, const struct write *kept)
{
    return w->state == WRITE_UNCERTAIN || (w->state == WRITE_ACKNOWLEDGED && w->version >= kept->version);
}

static bool has_seen_before(const struct history *h, const struct write *deletion, const struct write *value)
{
    for (const struct sighting *s = h->sightings; s < h->sightings + h->sightings_len; s++)
        if (s->node == deletion->node && s->key == deletion->key &&
            (s->version == value->version || s->version == deletion->version))
            return s->version == value->version;
    return true;
}

/* A purged deletion does not override a member's last value if that member has missed the purge, and the deleter has
 * never seen the value. See "Long absences" in docs/reference/spaces.md. */
static bool survives_purge(const struct history *h, const struct write *value, const struct write *deletion)
{
    if (!deletion->is_delete || value->state != WRITE_ACKNOWLEDGED || value->node == deletion->node ||
        h->missed_purge_ms[value->node] < gn_kv_version_ms(deletion->version))
        return false;
    for (const struct write *w = h->writes; w < h->writes + h->writes_len; w++)
        if (w->key == value->key && w->node == value->node && w->version > value->version && duty_for(h, w) == KEEP)
            return false;
    return !has_seen_before(h, deletion, value);
}

bool history_permits(const struct history *h, struct problem *out, unsigned key, const struct write *found)
{
    const struct write *kept = NULL, *end = h->writes + h->writes_len;
    if (found && found->state == WRITE_REFUSED)
        return unfulfilled(out, "refused-write", "key k%u has a value whose put was refused", key);
    if (found && h->revocations[found->node].state == REVOKED && h->revocations[found->node].erase)
        return unfulfilled(out, "erase", "key k%u still has a value of node %u, whose entries were erased", key,
                           found->node);
    for (const struct write *w = h->writes; w < end; w++)
        if (w->key == key && duty_for(h, w) > (w->is_listed ? KEEP_OR_LIST : MAY_VANISH) &&
            (!kept || w->version > kept->version))
            kept = w;
    if (!kept || (found && (may_replace(found, kept) || survives_purge(h, found, kept))))
        return true;
    for (const struct write *w = h->writes; w < end; w++) {
        /* A later write may have overwritten the value and then have expired or been removed by a revocation. */
        const bool removable =
            w->expires || (w != kept && h->revocations[w->node].state != NOT_REVOKED && duty_for(h, w) != KEEP);
        if (w->key == key && may_replace(w, kept) && (removable || (w->is_delete && !found)))
            return true;
    }
    return unfulfilled(out, "durability", "node %u acknowledged version %llu of key k%u, but the key %s", kept->node,
                       (unsigned long long)kept->version, key, found ? "has an older value" : "is absent");
}
