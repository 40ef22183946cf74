"""libnames.py - a resolver whose names have many loopback addresses."""

MANY_ADDRESSES = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
/* The name "poolN.example" has the addresses from 127.0.0.N down to 127.0.0.1. No other name exists. */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = dlsym(RTLD_NEXT, "getaddrinfo");
    const struct addrinfo numeric = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST};
    char text[32];
    int count = 0;
    (void)hints;
    if (!host || sscanf(host, "pool%d.example", &count) != 1)
        return EAI_NONAME;
    for (; count > 0; count--, out = &(*out)->ai_next) {
        snprintf(text, sizeof text, "127.0.0.%d", count);
        if (real(text, service, &numeric, out))
            return EAI_FAIL;
    }
    return 0;
}
"""


def pool_of(node, count):
    """Returns a HOST:PORT with `count` addresses. The last one is that of `node`, and the others are silent."""
    return f"pool{count}.example:{node.listen.rsplit(':', 1)[1]}"
