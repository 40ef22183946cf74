/* cli/swarm/record.c - prints and parses the line in the file `swarm`. */
#include "cli/swarm/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

size_t gn_swarm_record_print(char out[GN_SWARM_RECORD_MAX], const struct gn_swarm_record *record)
{
    (void)snprintf(out, GN_SWARM_RECORD_MAX, GN_SWARM_RECORD_PREFIX "%u %s\n", record->nodes, record->network);
    return strlen(out);
}

bool gn_swarm_record_parse(struct gn_swarm_record *out, const char *text, size_t len)
{
    char line[GN_SWARM_RECORD_MAX] = "", *rest = NULL;

    *out = (struct gn_swarm_record){0};
    if (len == 0 || len >= sizeof line)
        return false;
    memcpy(line, text, len);
    const unsigned long nodes = strtoul(line + strlen(GN_SWARM_RECORD_PREFIX), &rest, 10);
    struct gn_swarm_record record = {.nodes = (unsigned)nodes};
    if (nodes == 0 || nodes > GN_SWARM_RECORD_NODES_MAX || sscanf(rest, " %31[a-z0-9-]", record.network) != 1)
        return false;
    /* The comparison checks the prefix, and rejects signs, extra spaces and a truncated line. */
    if (gn_swarm_record_print(line, &record) != len || memcmp(line, text, len) != 0)
        return false;
    *out = record;
    return true;
}
