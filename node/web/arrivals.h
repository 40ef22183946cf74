/* node/web/arrivals.h - the files and folders that each visitor has uploaded, under the names that they were given. */
#ifndef GN_NODE_WEB_ARRIVALS_H
#define GN_NODE_WEB_ARRIVALS_H

#include <jansson.h>

#include "base/list.h"
#include "node/web/selection.h"

#define GN_WEB_ARRIVALS_MAX 10000U /* A further arrival replaces the oldest one. */
#define GN_WEB_ARRIVALS_LISTED_MAX 200U

struct gn_web_arrivals {
    struct gn_list list; /* The newest arrival is first. */
    size_t len;
};

void gn_web_arrivals_init(struct gn_web_arrivals *all);
void gn_web_arrivals_fini(struct gn_web_arrivals *all);
/* Records that `root` is stored as `name`, unless memory runs out. Borrows `visitor` until gn_web_arrivals_fini. */
void gn_web_arrivals_add(struct gn_web_arrivals *all, const char *visitor, const char *name,
                         const struct gn_web_root *root);
/* Returns a new object that describes a root for the page, or NULL if memory runs out. */
json_t *gn_web_arrivals_describe(const char *name, const struct gn_web_root *root);
/* Appends the incomplete folders of `s` to the array `list`. Both functions stop at GN_WEB_ARRIVALS_LISTED_MAX. */
void gn_web_arrivals_list_incomplete(json_t *list, const struct gn_web_selection *s);
/* Appends the visitor's newest arrivals to the array `list`, and returns their number. */
size_t gn_web_arrivals_list(const struct gn_web_arrivals *all, json_t *list, const char *visitor);

#endif
