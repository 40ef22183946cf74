/* tests/support/edit_member.h - lets a test change a member's record, for example to make time pass. */
#ifndef GN_TESTS_SUPPORT_EDIT_MEMBER_H
#define GN_TESTS_SUPPORT_EDIT_MEMBER_H

#include "node/spaces/members/members.h"

static inline struct gn_member *editable_member(const struct gn_members *members, const struct gn_id *id)
{
    const union {
        const struct gn_member *constant;
        struct gn_member *editable;
    } record = {gn_members_record(members, id)};
    return record.editable;
}

#endif
