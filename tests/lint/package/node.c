/* node.c - a node on a port of loopback: prints its address, and ends. C and C++. */
#include <stdio.h>
#include <uv.h>

#ifdef __cplusplus
extern "C" {
#endif
#include "base/os_random.h"
#include "node/host/host.h"
#include "storage/store/mem_store.h"
#include "storage/store/store.h"
#ifdef __cplusplus
}
#endif

static void closed(void *pool)
{
    gn_uv_udp_pool_close((struct gn_uv_udp_pool *)pool);
}

int main(void)
{
    static struct gn_host_config config;
    struct gn_host *host;
    struct gn_addr any_port, bound[2];
    char text[GN_ADDR_TEXT_MAX];
    config.loop = uv_default_loop();
    config.alloc = gn_alloc_default();
    config.listen = &any_port;
    config.listen_len = 1;
    config.links = true;
    if (gn_addr_parse(&any_port, "127.0.0.1:0", 11) ||
        gn_os_random_fill(config.identity_seed, sizeof config.identity_seed) ||
        gn_uv_udp_pool_new(&config.pool, config.loop, config.alloc) ||
        gn_mem_store_new(&config.store, config.alloc, 1U << 20) || gn_host_new(&host, NULL, &config)) {
        return 1;
    }
    gn_host_listen(host, bound);
    gn_addr_print(text, &bound[0]);
    printf("%s\n", text);
    gn_host_close(host, closed, config.pool);
    uv_run(config.loop, UV_RUN_DEFAULT);
    gn_store_close(config.store);
    return 0;
}
