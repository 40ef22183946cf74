/* node/events/recent_errors.c - what went wrong lately, and what to do about it. */
#include "node/events/recent_errors.h"

#include <string.h>

#include "base/check.h"

/* The first row whose beginning fits. */
static const struct {
    const char *event, *advice;
} advice_table[] = {
    {"store.write.failed", "free some space, check the disk: values are not kept until it works"},
    {"spaces.store.failed", "free some space or raise spaces-max: writes into spaces fail until it works"},
    {"spaces.refused", "see 'ghostnet kv space list'"},
    {"spaces.clock", "set this machine's clock"},
    {"spaces.", "free some space, check the disk of the data folder"},
    {"files.disk.lost", "check the disk that is written to; the transfer goes on when it works"},
    {"files.range.wrong", "nothing: a provider sent wrong bytes and is not asked again"},
    {"files.reply.bad", "nothing: a provider sent rubbish and is not asked again"},
    {"files.changed", "share the file again: it was changed or removed"},
    {"files.folder.changed", "share the folder again: it was changed or removed"},
    {"files.transfer", "see 'ghostnet files'"},
    {"files.provider.dropped", "nothing while others have the file; else see 'ghostnet files' and 'ghostnet ping'"},
    {"gossip.banned", "nothing: that peer broke the rules of a topic"},
    {"files.announce.failed", "nothing: it is tried again; see the row 'peers'"},
    {"files.", "free some space, check the disk of the data folder"},
    {"journal.write.failed", "free some space: the recording has ended"},
    {"udp.open.failed", "another program may have the port, or the address is gone: it is tried again"},
    {"udp.receive.failed", "check the network device"},
    {"net.watch.unavailable", "nothing: changes of the network are noticed later"},
    {"network.key.open", "chmod 600 the file of --network-key"},
    {"identity.twice",
     "a copy of the data folder runs elsewhere: let it begin with an empty one, and join spaces anew"},
    {"bootstrap.", "check that these peers run and that network name and key are theirs"},
    {"clock.", "set this machine's clock (timedatectl set-ntp true)"},
    {"seal.clock.jump", "set this machine's clock (timedatectl set-ntp true)"},
    {"seal.load.high", "nothing, unless it lasts: somebody floods this port"},
    {"kad.density.alarm", "nothing: a Sybil cluster sits around a key, and is avoided"},
    {"kad.publish.failed", "nothing: it is tried again; see the row 'peers'"},
    {"api.certificate", "renew the certificate of --api-cert, then send SIGHUP"},
    {"api.clear_text", "use --api-tls, or listen on a loopback address"},
    {"log.lost", "nothing: the log was written faster than its reader reads"},
};

static const char *advice_of(const char *event)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(advice_table); i++)
        if (strncmp(event, advice_table[i].event, strlen(advice_table[i].event)) == 0)
            return advice_table[i].advice;
    return "see the log";
}

/* Peers are dropped every day, so the log does not warn; a user that asks what is wrong wants to know. */
static bool is_relevant(enum gn_log_level level, const char *event)
{
    return level == GN_LOG_ERROR || level == GN_LOG_WARN ||
           (level == GN_LOG_INFO &&
            (strcmp(event, "files.provider.dropped") == 0 || strcmp(event, "gossip.banned") == 0));
}

static void lock_errors(struct gn_recent_errors *t)
{
    GN_CHECK(pthread_mutex_lock(&t->mutex) == 0);
}

static void unlock_errors(struct gn_recent_errors *t)
{
    GN_CHECK(pthread_mutex_unlock(&t->mutex) == 0);
}

enum gn_err gn_recent_errors_init(struct gn_recent_errors *t)
{
    memset(t, 0, sizeof *t);
    return pthread_mutex_init(&t->mutex, NULL) == 0 ? GN_OK : GN_E_SYSTEM;
}

void gn_recent_errors_fini(struct gn_recent_errors *t)
{
    GN_CHECK(pthread_mutex_destroy(&t->mutex) == 0);
}

/* Does a give way before b? */
static bool is_evicted_before(const struct gn_recent_error *a, const struct gn_recent_error *b)
{
    return a->level != b->level ? a->level > b->level : a->at < b->at;
}

static struct gn_recent_error *slot_for_event(struct gn_recent_errors *t, const char *event, enum gn_log_level level)
{
    struct gn_recent_error *victim = &t->items[0];
    for (size_t i = 0; i < t->len; i++) {
        if (strcmp(t->items[i].event, event) == 0)
            return &t->items[i];
        if (is_evicted_before(&t->items[i], victim))
            victim = &t->items[i];
    }
    if (t->len < GN_RECENT_ERRORS_MAX)
        victim = &t->items[t->len++];
    *victim = (struct gn_recent_error){.event = event, .level = level, .advice = advice_of(event)};
    return victim;
}

static void expire_errors(struct gn_recent_errors *t, gn_time_us now)
{
    for (size_t i = t->len; i-- > 0;)
        if (gn_time_sub(now, t->items[i].at) > GN_RECENT_ERRORS_FOR)
            t->items[i] = t->items[--t->len];
}

/* The fields of an event as its log line has them, without its level and name. */
static void put_event_fields(char out[GN_RECENT_ERRORS_TEXT_MAX], const char *event, const struct gn_field *fields,
                             size_t len)
{
    char line[GN_LOG_LINE_MAX];
    size_t end = gn_log_format_text(line, "", GN_LOG_WARN, event, fields, len);
    size_t head = strlen(gn_log_level_name(GN_LOG_WARN)) + 1 + strlen(event) + 1;
    size_t rest = end > head ? end - head - 1 : 0; /* without the line feed */
    if (rest >= GN_RECENT_ERRORS_TEXT_MAX)
        for (rest = GN_RECENT_ERRORS_TEXT_MAX - 1; rest > 0 && ((uint8_t)line[head + rest] & 0xc0U) == 0x80; rest--)
            ; /* not in the middle of a character */
    memcpy(out, line + head, rest);
    out[rest] = '\0';
}

void gn_recent_errors_note(struct gn_recent_errors *t, enum gn_log_level level, const char *event,
                           const struct gn_field *fields, size_t fields_len, gn_time_us now)
{
    if (!is_relevant(level, event))
        return;
    lock_errors(t);
    expire_errors(t, now);
    struct gn_recent_error *slot = slot_for_event(t, event, level);
    slot->level = level;
    slot->times++;
    slot->at = now;
    put_event_fields(slot->text, event, fields, fields_len);
    unlock_errors(t);
}

size_t gn_recent_errors_list(struct gn_recent_errors *t, struct gn_recent_error out[GN_RECENT_ERRORS_MAX],
                             gn_time_us now)
{
    lock_errors(t);
    expire_errors(t, now);
    size_t len = 0;
    for (size_t i = 0; i < t->len; i++) {
        size_t at = len++;
        for (; at > 0 && out[at - 1].at < t->items[i].at; at--)
            out[at] = out[at - 1];
        out[at] = t->items[i];
    }
    unlock_errors(t);
    return len;
}
