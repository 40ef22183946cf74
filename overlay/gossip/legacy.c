/* overlay/gossip/legacy.c - translates between notes and the frames IHAVE, GRAFT and WINDOW. */
#include "overlay/gossip/legacy.h"

#include "base/minmax.h"
#include "overlay/gossip/notes.h"

#define MARKER_MINUTE UINT32_MAX /* Earlier releases send the current minute, and ignore a window without sums. */
/* Neither side learns the other's positions, so a new link repeats all frames of at most this many seconds. */
#define CATCH_UP_S 60U

struct gn_gossip_window gn_gossip_legacy_marker(void)
{
    return (struct gn_gossip_window){.minute = MARKER_MINUTE};
}

bool gn_gossip_legacy_is_sender(const struct gn_gossip_frame *f)
{
    return f->window.minute != MARKER_MINUTE;
}

static void request_catch_up(struct gn_gossip_feeds *fs, unsigned link, gn_time_us age)
{
    const struct gn_gossip_frame request = {
        .type = GN_GOSSIP_WINDOW, .topic = fs->tag, .window.minute = (uint32_t)(age / GN_MS(1))};
    gn_gossip_send(fs->core, gn_gossip_peer_contact(fs->links[link].peer), &request);
}

/* The answer to a request ends with the minute in which the requested time begins, so the current minute needs a
 * request of its own. */
void gn_gossip_legacy_greet(struct gn_gossip_feeds *fs, unsigned link)
{
    const gn_time_us age = gn_time_min(gn_gossip_feeds_age(fs), GN_SECONDS(CATCH_UP_S));
    const gn_time_us minute_age = GN_SECONDS(fs->core->wall % 60U + 1U);
    request_catch_up(fs, link, age);
    if (minute_age < age)
        request_catch_up(fs, link, minute_age);
    fs->links[link].has_greeted = false;
}

bool gn_gossip_legacy_on_frame(struct gn_gossip_feeds *fs, struct gn_gossip_frame *greeting, unsigned link,
                               const struct gn_gossip_frame *f)
{
    const struct gn_gossip_link *l = &fs->links[link];
    const struct gn_gossip_frame graft = {
        .type = GN_GOSSIP_GRAFT, .topic = fs->tag, .flags = f->flags, .data = f->data};
    if (l->is_legacy && f->type == GN_GOSSIP_IHAVE && f->data.len > 0)
        gn_gossip_send(fs->core, gn_gossip_peer_contact(l->peer), &graft);
    /* The marker has no sums, so the neighbour always sends a catch-up request, which states its age. */
    *greeting = (struct gn_gossip_frame){.age_ms = (uint32_t)gn_min(f->window.minute, CATCH_UP_S * 1000U)};
    return l->is_legacy && !l->has_greeted && f->type == GN_GOSSIP_WINDOW && f->window.len == 0 && f->flags == 0;
}

/* The neighbour cannot be asked for a number, so it counts as having lost every frame. */
void gn_gossip_legacy_assume_note(struct gn_gossip_feed *f, unsigned link)
{
    const struct gn_gossip_note note = {
        .next = f->readers[link].sent, .first = UINT32_MAX, .supply = GN_GOSSIP_SUPPLY_CREDIT, .credit = UINT32_MAX};
    gn_gossip_notes_record(f, link, &note);
}
