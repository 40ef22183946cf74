/* overlay/spaces/whole.c - the marks of the entries of a batch. */
#include "overlay/spaces/whole.h"

#define MARK_AT 4U /* The position of the tag in the salt. The number of the mark follows it. */
#define MARK_TAG 0xbaU

void gn_kv_whole_set_mark(struct gn_kv_entry *e, enum gn_kv_mark mark)
{
    if (mark != GN_KV_UNMARKED)
        e->salt[MARK_AT] = MARK_TAG;
    if (e->salt[MARK_AT] == MARK_TAG)
        e->salt[MARK_AT + 1U] = (uint8_t)mark;
}

enum gn_kv_mark gn_kv_whole_mark(const struct gn_kv_entry *e)
{
    const uint8_t number = e->salt[MARK_AT + 1U];
    const bool is_marked = e->is_grouped && e->salt[MARK_AT] == MARK_TAG && number <= GN_KV_MARK_RENEWAL;
    return is_marked ? (enum gn_kv_mark)number : GN_KV_UNMARKED;
}
