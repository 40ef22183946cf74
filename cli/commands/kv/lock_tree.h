/* cli/commands/kv/lock_tree.h - finds and signals the processes of a job of `kv lock`.
 *
 * The job is the command and all of its descendants, apart from daemons. A daemon is an orphan with a session of its
 * own, together with its descendants. The calling process must adopt the orphans (PR_SET_CHILD_SUBREAPER), and its
 * other children must be in its own process group. Without /proc, only the command's process group is found.
 */
#ifndef GN_CLI_COMMANDS_KV_LOCK_TREE_H
#define GN_CLI_COMMANDS_KV_LOCK_TREE_H

#include <stddef.h>
#include <sys/types.h>

/* The processes of further sessions leave the job when they become orphans. */
#define GN_LOCK_TREE_SESSIONS_MAX 1024U

/* Set `group` to the command's process group, and the other fields to zero. */
struct gn_lock_tree {
    pid_t group;
    pid_t witness; /* A child that was in the job at the last search. It saves further searches while it stays there. */
    pid_t sessions[GN_LOCK_TREE_SESSIONS_MAX];
    size_t sessions_len;
};

/* Returns true if no process of the job is left. A child counts until the caller has reaped it. */
bool gn_lock_tree_is_empty(struct gn_lock_tree *t);
/* Keeps the present processes in the job, even if the death of their parents makes them look like daemons. */
void gn_lock_tree_retain(struct gn_lock_tree *t);
void gn_lock_tree_signal(const struct gn_lock_tree *t, int number);
/* Signals only the processes that have left the command's process group. */
void gn_lock_tree_signal_other_groups(const struct gn_lock_tree *t, int number);

#endif
