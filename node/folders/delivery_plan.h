/* node/folders/delivery_plan.h - the pure decisions of delivery.c: when to survey the members, and for which files. */
#ifndef GN_NODE_FOLDERS_DELIVERY_PLAN_H
#define GN_NODE_FOLDERS_DELIVERY_PLAN_H

#include "base/time.h"
#include "node/folders/state.h"

/* In each phase except the first, a request waits until other members have the files that this node will drop. */
enum gn_folders_delivery_phase {
    GN_DELIVERY_TRACKING,    /* No request is waiting. Surveys only determine the folder's state. */
    GN_DELIVERY_DESELECTING, /* The selection will shrink, unless there are unsent files. */
    GN_DELIVERY_FORCING,     /* The selection will shrink, and a warning will name the unsent files. */
    GN_DELIVERY_LEAVING,     /* The node will drop all files, and a warning will name the unsent changes. */
};

struct gn_folders_delivery_facts {
    enum gn_folders_delivery_phase phase;
    struct gn_folders_local local;
    struct gn_probe_summary members;
    uint64_t undelivered;  /* See struct gn_folder_status. */
    uint64_t surveyed;     /* The value of `undelivered` when the latest survey of the changes started, or 0. */
    gn_time_us survey_due; /* The end of the pause between surveys. */
    gn_time_us until;      /* The deadline of the request. */
    bool awaits_reports;   /* A reachable member has not responded to the request's last probe. */
    bool wants_recheck;    /* A user has requested the status since earlier deliveries were last checked. */
    bool has_waiters;      /* A call is waiting for the folder's state. */
    bool is_departing;     /* The node is stopping, and its files will be deleted. */
    bool is_stopped;       /* The engine is stuck or paused, so it may not know all changes. */
    bool is_owner;
};

enum gn_folders_delivery_step {
    GN_DELIVERY_WAIT,
    GN_DELIVERY_SURVEY_REQUEST, /* Ask the members for the files that the request will drop. */
    GN_DELIVERY_CONFIRM,        /* Mark this node's changes as delivered. */
    GN_DELIVERY_RECHECK,        /* Mark all files as undelivered. */
    GN_DELIVERY_SURVEY_CHANGES, /* Ask the members for the undelivered files. */
};

/* The scope of a request's survey, and the meaning of its result. */
struct gn_folders_delivery_plan {
    bool includes_received; /* The survey also covers received and delivered files. */
    bool may_improve;       /* Unsent files may still reach a member, so the survey is worth repeating. */
    bool needs_index;       /* The node is leaving, and no member is known to have its published deletions. */
    bool is_contested;      /* The survey may rely on a busy member, which may be dropping the same files. */
    bool is_conclusive;     /* The survey covers every file of which this node may have the last copy. */
};

/* Returns the next step of a folder that has a worker and no running survey. */
enum gn_folders_delivery_step gn_folders_delivery_plan_step(const struct gn_folders_delivery_facts *facts,
                                                            gn_time_us now);
/* Plans the survey of the step GN_DELIVERY_SURVEY_REQUEST. */
struct gn_folders_delivery_plan gn_folders_delivery_plan_survey(const struct gn_folders_delivery_facts *facts);

#endif
