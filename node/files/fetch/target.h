/* node/files/fetch/target.h - the kind, the name and the path of a download. */
#ifndef GN_NODE_FILES_FETCH_TARGET_H
#define GN_NODE_FILES_FETCH_TARGET_H

#include "overlay/files/link.h"
#include "storage/blob/blob_entry.h"

/* Gives a link without a name the last component of `path`, which may be NULL, or else a name from its id. */
void gn_files_target_name(struct gn_file_link *link, const char *path);
/* Applies gn_path_unhide to the name under which `link` arrives in `folder`. A hidden file such as .env keeps its name
 * unless `folder` is a home folder, or the name could be mistaken for a part file or a download's marker. */
void gn_files_target_unhide(struct gn_file_link *link, const char *folder);
/* Writes the path of the result. A file that is fetched into an existing folder is named by the link and
 * gn_files_target_unhide. A folder becomes the path itself, unless the path ends in a slash. Returns GN_E_INVALID if
 * the result is relative or too long. */
GN_MUST_CHECK enum gn_err gn_files_target_choose(char out[GN_BLOB_PATH_MAX + 1U], struct gn_file_link *link,
                                                 const char *path);
/* Returns true if the link has a name, but does not say that it names a folder. The labels may be false or cut off. */
bool gn_files_target_shows_file(const struct gn_file_link *link);

/* ---- the decision of a transfer ---- */

/* The caller sets the fields before `lacks_kind`, and leaves the other fields zero. */
struct gn_files_placement {
    const char *path;   /* The borrowed path that the user requested, or NULL for the data folder. */
    bool is_chosen;     /* `path` is the target of an earlier transfer, and its file name may come from the link. */
    bool keeps_name;    /* `is_chosen` is set, but the file name comes from the user. */
    bool selects;       /* Patterns select a part of the folder. */
    bool lists;         /* Only the folder's manifest is fetched. */
    bool lacks_kind;    /* The link as it was given has no kind=folder. This field and the next one restrict merging. */
    bool shows_file;    /* The result of gn_files_target_shows_file for the link as it was given. */
    bool link_is_file;  /* The link of a partial transfer describes a single file. */
    bool is_kind_known; /* The content itself has shown its kind, so link->folder is no longer a hint. */
};

enum gn_files_target_event {
    GN_FILES_TARGET_REQUESTED,
    GN_FILES_TARGET_MEASURED,   /* The content's length is known. */
    GN_FILES_TARGET_OTHER_KIND, /* A supposed file has turned out to be a folder's manifest, or the reverse. */
};

/* The state of the catalog, the content and the disk at an event. */
struct gn_files_target_facts {
    enum gn_files_target_event event;
    bool is_known_file, is_known_folder; /* The catalog has the content as a listed file, or as a manifest. */
    uint64_t length;
    bool path_is_folder, path_is_home;
    bool path_is_started;  /* The path is the directory to which the earlier transfer has written. */
    bool target_is_folder; /* A directory exists at the target of the previous decision. */
};

struct gn_files_target_decision {
    bool is_new;      /* The kind has been set or changed, so `target` replaces the previous target. */
    bool is_unhidden; /* The target of an earlier transfer has lost its leading dot. */
    char target[GN_BLOB_PATH_MAX + 1U]; /* An empty string stands for the data folder. */
};

/* Reads the facts `path_is_folder` and `path_is_home` from the disk. */
void gn_files_target_inspect(struct gn_files_target_facts *facts, const struct gn_file_link *link, const char *path);
/* Decides a download's kind (link->folder), name, target and rules for merging, without any I/O. Returns GN_E_INVALID
 * for a relative or overlong target, and GN_E_UNSUPPORTED if a partial transfer names a single file. */
GN_MUST_CHECK enum gn_err gn_files_target_decide(struct gn_files_target_decision *out, struct gn_files_placement *p,
                                                 struct gn_file_link *link, const struct gn_files_target_facts *facts);

#endif
