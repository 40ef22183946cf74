/* tests/unit/transport/http/test_pool.c - blocks that are used again: their contents, their limit, missing memory. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/rng.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/sanitizer.h"
#include "transport/http/pool.h"
#include "transport/http/server/os_blocks.h"

#define BLOCKS 64U
#define ROUNDS 4000U

struct owned {
    uint8_t *data;
    size_t len;
    uint8_t fill;
};

static void fill_block(struct owned *o, size_t from)
{
    memset(o->data + from, o->fill, o->len - from);
}

static void assert_is_untouched(const struct owned *o, size_t len)
{
    for (size_t i = 0; i < len; i++)
        assert_int_equal(o->data[i], o->fill);
}

/* Sizes on both sides of what waits in lists. */
static size_t draw_size(struct gn_rng *rng)
{
    return 1 + (size_t)gn_rng_below(rng, gn_rng_below(rng, 4) ? 200 : 12 * GN_HTTP_POOL_SIZE_MAX);
}

static void replace_block(struct gn_http_pool *p, struct owned *o, struct gn_rng *rng)
{
    gn_alloc_free(&p->alloc, o->data);
    o->len = draw_size(rng);
    o->fill = 0;
    o->data = gn_alloc_zeroed(&p->alloc, 1, o->len);
    assert_non_null(o->data);
    assert_int_equal((uintptr_t)o->data % alignof(max_align_t), 0);
    assert_is_untouched(o, o->len);
    o->fill = (uint8_t)(1 + gn_rng_below(rng, 255));
    fill_block(o, 0);
}

static void resize_block(struct gn_http_pool *p, struct owned *o, struct gn_rng *rng)
{
    size_t old = o->len;
    o->len = draw_size(rng);
    o->data = gn_alloc_resize(&p->alloc, o->data, o->len);
    assert_non_null(o->data);
    assert_is_untouched(o, old < o->len ? old : o->len);
    fill_block(o, 0);
}

static void blocks_keep_their_bytes_whatever_happens_to_others(void **state)
{
    struct gn_failing_alloc fa;
    struct gn_http_pool p;
    struct gn_rng rng;
    struct owned owned[BLOCKS];
    (void)state;
    memset(owned, 0, sizeof owned);
    gn_rng_init_test(&rng, 7, 0);
    gn_failing_alloc_init(&fa, 0);
    gn_http_pool_init(&p, &fa.alloc);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct owned *o = &owned[gn_rng_below(&rng, BLOCKS)];
        if (o->data)
            assert_is_untouched(o, o->len);
        if (o->data && gn_rng_below(&rng, 2))
            resize_block(&p, o, &rng);
        else
            replace_block(&p, o, &rng);
        assert_true(p.held <= GN_HTTP_POOL_HELD);
    }
    for (size_t i = 0; i < BLOCKS; i++)
        gn_alloc_free(&p.alloc, owned[i].data);
    gn_http_pool_fini(&p);
    assert_int_equal(fa.live, 0);
}

static void missing_memory_is_reported_and_changes_nothing(void **state)
{
    struct gn_failing_alloc fa;
    struct gn_http_pool p;
    (void)state;
    gn_failing_alloc_init(&fa, 2);
    gn_http_pool_init(&p, &fa.alloc);
    char *text = gn_alloc_zeroed(&p.alloc, 1, 40);
    assert_non_null(text);
    memcpy(text, "still here", 11);
    assert_null(gn_alloc_resize(&p.alloc, text, 40000));
    assert_string_equal(text, "still here");
    assert_null(gn_alloc_zeroed(&p.alloc, SIZE_MAX / 2, 2));
    gn_alloc_free(&p.alloc, text);
    gn_http_pool_fini(&p);
    assert_int_equal(fa.live, 0);
}

/* ---- large blocks ---- */

#define LARGE 28656U
#define LARGE_BLOCKS 2000U

static unsigned count_mappings(void)
{
    unsigned n = 0;
    FILE *maps = fopen("/proc/self/maps", "r");
    assert_non_null(maps);
    for (int c = fgetc(maps); c != EOF; c = fgetc(maps))
        n += c == '\n';
    (void)fclose(maps);
    return n;
}

static void assert_is_whole(const uint32_t *block, uint32_t number)
{
    assert_int_equal(block[0], number);
    assert_int_equal(block[LARGE / sizeof number - 1], number);
}

/* As connections come and go: what is left lies between holes. */
static void many_large_blocks_take_few_mappings(void **state)
{
    static uint32_t *blocks[LARGE_BLOCKS];
    struct gn_os_blocks b;
    (void)state;
#ifdef GN_THREAD_SANITIZER
    skip(); /* The sanitizer adds its own mappings for each slab. */
#endif
    gn_os_blocks_init(&b, LARGE);
    assert_null(gn_alloc_resize(&b.alloc, NULL, LARGE + 1));
    const unsigned before = count_mappings();
    for (unsigned round = 0; round < 3; round++) {
        for (uint32_t i = 0; i < LARGE_BLOCKS; i++) {
            if (blocks[i])
                continue;
            blocks[i] = gn_alloc_resize(&b.alloc, NULL, LARGE);
            assert_non_null(blocks[i]);
            assert_int_equal((uintptr_t)blocks[i] % alignof(max_align_t), 0);
            blocks[i][0] = i;
            blocks[i][LARGE / sizeof i - 1] = i;
        }
        for (uint32_t i = round; i < LARGE_BLOCKS; i += 2) {
            assert_is_whole(blocks[i], i);
            gn_alloc_free(&b.alloc, blocks[i]);
            blocks[i] = NULL;
        }
        assert_true(count_mappings() < before + 2 * LARGE_BLOCKS / 64);
        assert_true(b.warm <= GN_OS_BLOCKS_WARM);
    }
    for (uint32_t i = 0; i < LARGE_BLOCKS; i++) {
        if (blocks[i])
            assert_is_whole(blocks[i], i);
        gn_alloc_free(&b.alloc, blocks[i]);
    }
    assert_true(count_mappings() <= before + 2); /* one slab stays for the next */
    gn_os_blocks_fini(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_keep_their_bytes_whatever_happens_to_others),
        cmocka_unit_test(missing_memory_is_reported_and_changes_nothing),
        cmocka_unit_test(many_large_blocks_take_few_mappings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
