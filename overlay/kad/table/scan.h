/* overlay/kad/table/scan.h - searches arrays of 16-bit numbers with vector instructions, eight elements at a time. */
#ifndef GN_OVERLAY_KAD_TABLE_SCAN_H
#define GN_OVERLAY_KAD_TABLE_SCAN_H

#include <stdint.h>
#include <string.h>

typedef uint16_t gn_scan_eight __attribute__((vector_size(16)));

static inline bool gn_scan_any(gn_scan_eight found)
{
    uint64_t halves[2];

    memcpy(halves, &found, sizeof halves);
    return (halves[0] | halves[1]) != 0;
}

static inline gn_scan_eight gn_scan_all(uint16_t number)
{
    return (gn_scan_eight){number, number, number, number, number, number, number, number};
}

/* Returns the index of the first element at or after `from` that equals `head`. Returns `len` if there is none. */
static inline unsigned gn_scan_find(const uint16_t *heads, unsigned len, uint16_t head, unsigned from)
{
    const gn_scan_eight wanted = gn_scan_all(head);
    gn_scan_eight a;

    for (; from + 8U <= len; from += 8U) {
        memcpy(&a, heads + from, sizeof a);
        if (gn_scan_any((gn_scan_eight)(a == wanted))) {
            break;
        }
    }
    while (from < len && heads[from] != head) {
        from++;
    }
    return from;
}

/* Returns true if the array contains `number`. `len` must be a multiple of 16. */
static inline bool gn_scan_has_short(const uint16_t *numbers, unsigned len, uint16_t number)
{
    const gn_scan_eight wanted = gn_scan_all(number);
    gn_scan_eight a, b, found = {0};

    for (unsigned at = 0; at < len; at += 16U) {
        memcpy(&a, numbers + at, sizeof a);
        memcpy(&b, numbers + at + 8U, sizeof b);
        found |= (gn_scan_eight)((a == wanted) | (b == wanted));
    }
    return gn_scan_any(found);
}

/* Returns the first index that holds `number`, or `len` if there is none. `len` must be a multiple of 16. */
static inline unsigned gn_scan_find_short(const uint16_t *numbers, unsigned len, uint16_t number)
{
    unsigned at = gn_scan_has_short(numbers, len, number) ? 0 : len;

    while (at < len && numbers[at] != number) {
        at++;
    }
    return at;
}

/* Returns the index of the first element at or after `from` whose XOR with `target` is at most `distance`. Returns
 * `len` if there is none. */
static inline unsigned gn_scan_near(const uint16_t *heads, unsigned len, uint16_t target, uint16_t distance,
                                    unsigned from)
{
    const gn_scan_eight to = gn_scan_all(target), most = gn_scan_all(distance);
    gn_scan_eight a;

    for (; from + 8U <= len; from += 8U) {
        memcpy(&a, heads + from, sizeof a);
        if (gn_scan_any((gn_scan_eight)((a ^ to) <= most))) {
            break;
        }
    }
    while (from < len && (heads[from] ^ target) > distance) {
        from++;
    }
    return from;
}

/* Returns the index of the first element at or after `from` that is at most `most`. Returns `len` if there is none. */
static inline unsigned gn_scan_most(const uint16_t *numbers, unsigned len, uint16_t most, unsigned from)
{
    return gn_scan_near(numbers, len, 0, most, from);
}

#endif
