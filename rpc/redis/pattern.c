/* rpc/redis/pattern.c - matches glob patterns without recursion. */
#include "rpc/redis/pattern.h"

#include <string.h>

/* Matches the set that starts at `*at`, after its '[', and advances `*at` past the set. */
static bool match_set(struct gn_slice pattern, size_t *at, uint8_t byte)
{
    const uint8_t *p = pattern.data;
    const bool is_negated = *at < pattern.len && p[*at] == '^';
    bool found = false;
    size_t i = *at + is_negated;
    for (; i < pattern.len && p[i] != ']'; i++) {
        if (p[i] == '\\' && i + 1U < pattern.len) {
            found |= p[++i] == byte;
        } else if (i + 2U < pattern.len && p[i + 1U] == '-') {
            found |= (byte >= p[i] && byte <= p[i + 2U]) || (byte <= p[i] && byte >= p[i + 2U]);
            i += 2U;
        } else {
            found |= p[i] == byte;
        }
    }
    *at = i + (i < pattern.len);
    return found != is_negated;
}

/* Matches the element at `*at`, which is not '*', and advances `*at` past the element. */
static bool match_element(struct gn_slice pattern, size_t *at, uint8_t byte)
{
    const uint8_t first = pattern.data[(*at)++];
    if (first == '[')
        return match_set(pattern, at, byte);
    if (first == '\\' && *at < pattern.len)
        return pattern.data[(*at)++] == byte;
    return first == '?' || first == byte;
}

bool gn_redis_pattern_matches(struct gn_slice pattern, struct gn_slice text)
{
    size_t at = 0, after_star = 0, retry = 0;
    for (size_t i = 0; i < text.len;) {
        if (at < pattern.len && pattern.data[at] == '*') {
            after_star = ++at;
            retry = i;
        } else if (at < pattern.len && match_element(pattern, &at, text.data[i])) {
            i++;
        } else if (after_star > 0) { /* The last star consumes one more byte. */
            at = after_star;
            i = ++retry;
        } else {
            return false;
        }
    }
    while (at < pattern.len && pattern.data[at] == '*')
        at++;
    return at == pattern.len;
}

struct gn_slice gn_redis_pattern_prefix(struct gn_slice pattern)
{
    size_t len = 0;
    while (len < pattern.len && !strchr("*?[\\", pattern.data[len]))
        len++;
    return gn_slice_of(pattern.data, len);
}
