/* node/web/arrivals.c - remembers the newest uploads, and describes them for the visitor's page. */
#include "node/web/arrivals.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/web/shortfall.h"

struct arrival {
    struct gn_list_node node;
    const char *visitor;
    struct gn_web_root root;
    char name[];
};

void gn_web_arrivals_init(struct gn_web_arrivals *all)
{
    gn_list_init(&all->list);
    all->len = 0;
}

static void forget_arrival(struct gn_web_arrivals *all, struct gn_list_node *n)
{
    gn_list_remove(n);
    free(GN_CONTAINER_OF(n, struct arrival, node));
    all->len--;
}

void gn_web_arrivals_fini(struct gn_web_arrivals *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->list)
        forget_arrival(all, n);
}

void gn_web_arrivals_add(struct gn_web_arrivals *all, const char *visitor, const char *name,
                         const struct gn_web_root *root)
{
    struct arrival *a = calloc(1, sizeof *a + strlen(name) + 1U);
    if (!a)
        return;
    a->visitor = visitor;
    a->root = *root;
    memcpy(a->name, name, strlen(name) + 1U);
    gn_list_push_front(&all->list, &a->node);
    struct gn_list_node *oldest = gn_list_last(&all->list);
    if (++all->len > GN_WEB_ARRIVALS_MAX && oldest)
        forget_arrival(all, oldest);
}

json_t *gn_web_arrivals_describe(const char *name, const struct gn_web_root *root)
{
    return json_pack("{s:s,s:b,s:I,s:I,s:I}", "name", name, "folder", (int)root->is_folder, "size",
                     (json_int_t)root->size, "files", (json_int_t)root->files, "done", (json_int_t)root->files_done);
}

void gn_web_arrivals_list_incomplete(json_t *list, const struct gn_web_selection *s)
{
    for (size_t i = 0; i < s->roots_len && json_array_size(list) < GN_WEB_ARRIVALS_LISTED_MAX; i++) {
        const struct gn_web_root *root = &s->roots[i];
        if (root->folder && root->files_done > 0)
            (void)json_array_append_new(list, gn_web_arrivals_describe(root->folder->name, root));
    }
}

size_t gn_web_arrivals_list(const struct gn_web_arrivals *all, json_t *list, const char *visitor)
{
    const size_t incomplete = json_array_size(list);
    GN_LIST_FOR (n, &all->list) {
        const struct arrival *a = GN_CONTAINER_OF(n, struct arrival, node);
        if (json_array_size(list) < GN_WEB_ARRIVALS_LISTED_MAX && strcmp(a->visitor, visitor) == 0)
            (void)json_array_append_new(list, gn_web_arrivals_describe(a->name, &a->root));
    }
    return json_array_size(list) - incomplete;
}
