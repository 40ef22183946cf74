/* node/events/recent_errors.c - records recent warnings and errors, and holds the advice for each kind. */
#include "node/events/recent_errors.h"

#include <string.h>

#include "base/check.h"

/* Advice for each kind of log event. The first row whose `event` string is a prefix of the event's name is used. */
static const struct {
    const char *event, *advice;
} advice_table[] = {
    {"store.write.failed", "free some space or check the disk. Values cannot be stored until writes succeed again"},
    {"spaces.store.failed", "see the 'store' line of 'ghostnet doctor', which shows whether writes still fail"},
    {"spaces.store.missing", "if this node had spaces or synced folders, mount their disk or join them again"},
    {"spaces.store.repaired", "check the disk that holds the data folder"},
    {"spaces.damaged", "check the disk. Delete spaces/damaged.* in the data folder when no keys are missing"},
    {"spaces.locked", "join the missing space or folder with a new ticket, or restore a backup"},
    {"spaces.log.truncated", "no action needed after a crash or a power cut. Otherwise, check the disk"},
    {"spaces.refused", "see 'ghostnet kv space list'"},
    {"spaces.removed", "ask the owner for 'rekey --with'. Unless this device was removed, a new ticket works too"},
    {"spaces.omitted", "see 'rekey --status'. If such a member should stay, run 'rekey --with PEER' on the owner"},
    {"spaces.intruded", "issue new tickets, or repeat 'ghostnet access remove' if the space was not rekeyed"},
    {"spaces.dropped", "'ghostnet kv conflicts' or 'ghostnet folder conflicts' lists the dropped writes"},
    {"spaces.revoked", "no action needed. Entries that only the revoked writer's node has become conflicts there"},
    {"spaces.clock", "set this machine's clock"},
    {"spaces.", "free some space, or check the disk that holds the data folder"},
    {"folder.", "see 'ghostnet folder list'"},
    {"files.disk.lost", "check the destination disk. The download continues when the disk works again"},
    {"files.range.wrong", "no action needed. A provider sent corrupt data and is no longer used"},
    {"files.reply.bad", "no action needed. A provider sent an invalid response and is no longer used"},
    {"files.changed", "a shared file was changed or removed. Share it again"},
    {"files.folder.changed", "a shared folder was changed or removed. Share it again"},
    {"files.transfer", "see 'ghostnet files'"},
    {"files.provider.dropped",
     "no action needed if other providers have the file. Otherwise check 'ghostnet files' and 'ghostnet ping'"},
    {"topics.neighbour.slow", "publish less, or give that neighbour a faster connection"},
    {"topics.evicted", "publish less, or give this node or its neighbours a faster connection"},
    {"redis.messages.lost", "publish less, or check this node's connection to the other members"},
    {"gossip.banned", "no action needed. The peer was banned for violating the gossip protocol"},
    {"gossip.outdated", "upgrade that peer. No action is needed if it is a stranger in a public topic"},
    {"files.announce.failed",
     "the node retries automatically. If the error repeats, see the 'peers' line of 'ghostnet doctor'"},
    {"files.", "free some space, or check the disk that holds the data folder"},
    {"reach.relay.limited", "ask the relay's operator to run 'ghostnet doctor', or open a direct path"},
    {"journal.write.failed", "the recording (--record) has stopped. Free some disk space and restart the node"},
    {"udp.open.failed", "another program may be using the port, or the address was removed. The node keeps trying"},
    {"udp.receive.failed", "check the network device"},
    {"net.watch.unavailable", "no action needed. Without netlink, the node takes longer to notice network changes"},
    {"network.key.open", "restrict the --network-key file with chmod 600"},
    {"network.pinned", "undo the change, or stop the nodes without a volume and then raise network-generation"},
    {"service.admits_nobody", "add allow=PEER, ticket or anyone to the service in config.ini, or remove its line"},
    {"identity.twice", "another node is running from a copy of this data folder. Give that node an empty data folder "
                       "and join its spaces again"},
    {"bootstrap.", "the node retries automatically. If the error repeats, see the 'peers' line of 'ghostnet doctor'"},
    {"clock.", "set this machine's clock (timedatectl set-ntp true)"},
    {"seal.clock.jump", "set this machine's clock (timedatectl set-ntp true)"},
    {"seal.load.high", "the UDP port is receiving a flood of packets. No action is needed unless this continues"},
    {"kad.density.alarm", "no action needed. Lookups detected many fake nodes around a key, and avoid those nodes"},
    {"kad.publish.failed",
     "the node retries automatically. If the error repeats, see the 'peers' line of 'ghostnet doctor'"},
    {"api.certificate", "renew the --api-cert certificate, then send SIGHUP"},
    {"redis.clear_text", "give --redis a loopback address or a Unix socket"},
    {"api.clear_text", "use --api-tls, or listen on a loopback address"},
    {"log.lost", "no action needed. Log lines were dropped because the program that reads the log was too slow"},
};

static const char *advice_of(const char *event)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(advice_table); i++)
        if (strncmp(event, advice_table[i].event, strlen(advice_table[i].event)) == 0)
            return advice_table[i].advice;
    return "see the log";
}

/* Returns true for the events that `ghostnet doctor` should list. Dropped and banned peers are routine and are
 * logged at level info, but they help a user who is diagnosing a problem. */
static bool is_relevant(enum gn_log_level level, const char *event)
{
    if (strcmp(event, "spaces.member.outdated") == 0)
        return false; /* The check "versions" names that member, and ends with its upgrade. */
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

/* Returns true if `a` should be evicted before `b`, because `a` is less severe, or equally severe and older. */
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

/* Formats the fields of an event as in a text log line, without the level and the event's name. */
static void put_event_fields(char out[GN_RECENT_ERRORS_TEXT_MAX], const char *event, const struct gn_field *fields,
                             size_t len)
{
    char line[GN_LOG_LINE_MAX];
    size_t end = gn_log_format_text(line, "", GN_LOG_WARN, event, fields, len);
    size_t head = strlen(gn_log_level_name(GN_LOG_WARN)) + 1 + strlen(event) + 1;
    size_t rest = end > head ? end - head - 1 : 0; /* Omit the trailing newline. */
    if (rest >= GN_RECENT_ERRORS_TEXT_MAX)
        for (rest = GN_RECENT_ERRORS_TEXT_MAX - 1; rest > 0 && ((uint8_t)line[head + rest] & 0xc0U) == 0x80; rest--)
            ; /* Do not truncate in the middle of a UTF-8 character. */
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
