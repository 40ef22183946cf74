/* tests/unit/node/test_files_swarm.c - several providers: honest, lying, silent, leaving. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/files/state.h"
#include "overlay/files/link.h"
#include "tests/support/files_villain.h"
#include "tests/support/gn_cmocka.h"

#define LENGTH ((UINT64_C(24) << 20U) + 777U)
#define BLOCKS 97U /* of 256 KiB */

static struct world w;
static struct world_answer a;
static struct villain villain;
static bool villain_on;
static char src[1024], dst[1024], uri[4200];

static int start(void **state)
{
    (void)state;
    world_start_with_file(&w, 3, LENGTH, src, dst); /* node 2 is for villains */
    return 0;
}

static int end(void **state)
{
    (void)state;
    if (villain_on)
        villain_stop(&villain);
    villain_on = false;
    world_end(&w);
    return 0;
}

/* Writes the link to `uri`, with these nodes as peers in this order. */
static void print_link(struct gn_file_link *link, const unsigned *nodes, size_t len)
{
    for (link->peers_len = 0; link->peers_len < len; link->peers_len++) {
        struct gn_host *host = w.nodes[nodes[link->peers_len]].host;
        struct gn_addr listen[2];
        (void)gn_host_listen(host, listen);
        link->peers[link->peers_len] = (struct gn_contact){.id = *gn_host_id(host), .addr = listen[0]};
    }
    gn_file_link_print(uri, link);
}

static void link_to(const struct gn_id *root, const unsigned *nodes, size_t len)
{
    print_link(&(struct gn_file_link){.root = *root}, nodes, len);
}

static void start_villain(enum villainy how)
{
    villain_start(&villain, &w, 2, src, how);
    villain_on = true;
}

/* ---- villains ---- */

/* An honest node has it, too. */
static void fetch_beside(enum villainy how)
{
    static const unsigned peers[] = {2, 0};
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    start_villain(how);
    link_to(&a.root, peers, 2);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
}

struct dropped_wait {
    uint64_t id;
    struct world_answer t;
};

static bool is_dropped(void *data)
{
    struct dropped_wait *d = data;
    return world_transfer(&w, 1, &d->t, d->id) == GN_OK && d->t.dropped > 0;
}

/* No other node has it until the malicious one is found out; then a peer is named that has. */
static void fetch_after(enum villainy how)
{
    static const unsigned malicious_node[] = {2}, honest[] = {0};
    static struct dropped_wait d;
    start_villain(how);
    link_to(&villain.entry.id, malicious_node, 1);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    d.id = a.id;
    assert_true(world_run_until(&w, is_dropped, &d));
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    link_to(&a.root, honest, 1);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_int_equal(a.id, d.id); /* it was the same transfer */
    assert_true(world_same(src, dst));
}

static void an_honest_stranger_is_used(void **state)
{
    static const unsigned peers[] = {2};
    (void)state;
    start_villain(VILLAIN_HONEST);
    link_to(&villain.entry.id, peers, 1);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    assert_int_equal(a.dropped, 0);
    assert_int_equal(villain.requests, BLOCKS); /* each block once */
}

/* Returns true if the transfer `a.id` gives `text` as a part of the reason for its stall. */
static bool is_stalled_with(void *text)
{
    static struct world_answer t;
    return world_transfer(&w, 1, &t, a.id) == GN_OK && strstr(t.detail, text) != NULL;
}

static void fetch_from_villain_alone(void)
{
    static const unsigned peers[] = {2};
    link_to(&villain.entry.id, peers, 1);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
}

static void a_provider_without_frames_is_called_outdated_until_its_upgrade(void **state)
{
    static char reason[] = "runs a release before 0.8.0";
    (void)state;
    start_villain(VILLAIN_UNFRAMED);
    fetch_from_villain_alone();
    assert_true(world_run_until(&w, is_stalled_with, reason));
    assert_int_equal(villain.requests, 0);
    villain.how = VILLAIN_HONEST;
    assert_int_equal(world_wait(&w, 1, &a, a.id), GN_OK);
    assert_true(world_same(src, dst));
}

static void a_provider_without_frames_does_not_hinder_another_provider(void **state)
{
    (void)state;
    fetch_beside(VILLAIN_UNFRAMED);
    assert_int_equal(a.dropped, 0);
}

static bool has_second_stream(void *unused)
{
    static char outdated[] = "0.8.0", rejecting[] = "upgrade";
    (void)unused;
    assert_false(is_stalled_with(outdated) || is_stalled_with(rejecting));
    return villain.streams_opened > 1U;
}

/* The villain aborts at a request of version 1, so this also shows that a reset does not reveal the content id. */
static void a_provider_that_rejects_one_stream_is_used_and_is_not_called_outdated(void **state)
{
    (void)state;
    start_villain(VILLAIN_HONEST);
    villain.rejected_first = 1;
    fetch_from_villain_alone();
    assert_true(world_run_until(&w, has_second_stream, NULL));
    assert_int_equal(world_wait(&w, 1, &a, a.id), GN_OK);
    assert_true(world_same(src, dst));
    assert_int_equal(a.dropped, 0);
    assert_int_equal(villain.streams_opened, 2);
}

static void a_provider_that_rejects_every_stream_is_reported_and_is_tried_again(void **state)
{
    static char reason[] = "rejects every request";
    (void)state;
    start_villain(VILLAIN_HONEST);
    villain.rejected_first = UINT_MAX;
    fetch_from_villain_alone();
    assert_true(world_run_until(&w, is_stalled_with, reason));
    villain.rejected_first = 0;
    assert_int_equal(world_wait(&w, 1, &a, a.id), GN_OK);
    assert_true(world_same(src, dst));
}

static void add_size_hint(uint64_t size)
{
    const size_t len = strlen(uri);
    (void)snprintf(uri + len, sizeof uri - len, "&size=%llu", (unsigned long long)size);
}

static void the_first_block_is_requested_before_the_info_reply_and_only_once(void **state)
{
    static const unsigned peers[] = {2};
    (void)state;
    start_villain(VILLAIN_LATE_INFO);
    link_to(&villain.entry.id, peers, 1);
    add_size_hint(LENGTH);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    assert_int_equal(villain.requests, BLOCKS);
}

static void a_wrong_size_hint_does_not_affect_the_download(void **state)
{
    static const unsigned peers[] = {0};
    static const uint64_t hints[] = {0, 1, 299999, 300001, 3U << 20U, 30U << 20U, UINT64_MAX};
    (void)state;
    for (uint32_t i = 0; i < sizeof hints / sizeof hints[0]; i++) {
        world_file(src, 300000, 20U + i);
        assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
        link_to(&a.root, peers, 1);
        add_size_hint(hints[i]);
        assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
        assert_true(world_same(src, dst));
        assert_int_equal(a.dropped, 0);
        world_remove(dst);
    }
}

static void a_prefetched_block_is_verified_before_it_is_written(void **state)
{
    static const unsigned peers[] = {2};
    static struct dropped_wait d;
    (void)state;
    start_villain(VILLAIN_WRONG_PROOF);
    link_to(&villain.entry.id, peers, 1);
    add_size_hint(LENGTH);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    d.id = a.id;
    assert_true(world_run_until(&w, is_dropped, &d));
    assert_int_equal(d.t.have, 0);
}

#define POOL_THREADS 4U /* libuv's default */
#define STALL_MS 3000U  /* longer than the scheduler gives a provider */

static uv_sem_t gate;

static void stand_still(uv_work_t *req)
{
    (void)req;
    uv_sem_wait(&gate);
}

static bool is_asked(void *data)
{
    (void)data;
    return villain.requests > 0;
}

static void a_provider_is_not_blamed_for_our_own_slow_threads(void **state)
{
    static const unsigned peers[] = {2};
    uv_work_t blockers[POOL_THREADS];
    (void)state;
    start_villain(VILLAIN_HONEST);
    link_to(&villain.entry.id, peers, 1);
    assert_int_equal(uv_sem_init(&gate, 0), 0);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    const uint64_t transfer = a.id;
    assert_true(world_run_until(&w, is_asked, NULL));
    for (unsigned i = 0; i < POOL_THREADS; i++)
        assert_int_equal(uv_queue_work(&w.loop, &blockers[i], stand_still, NULL), 0);
    world_run_for(&w, STALL_MS);
    /* Flow control holds the provider back. On a slow machine, the small request window does so first. */
    const bool held_back = villain_has_unsent(&villain) || villain.requests < BLOCKS;
    for (unsigned i = 0; i < POOL_THREADS; i++)
        uv_sem_post(&gate);
    assert_int_equal(world_wait(&w, 1, &a, transfer), GN_OK);
    assert_true(held_back);
    assert_true(world_same(src, dst));
    assert_int_equal(a.dropped, 0);
    assert_int_equal(villain.requests, BLOCKS); /* each block once */
    uv_sem_destroy(&gate);
}

#define BITMAP_SEARCH_MS 6000U /* A download searches for a missing bitmap for less than this time. */

/* Node 0 shares a folder in which every second file is private, but only the villain has the folder's bitmap. */
static void share_without_bitmap(struct gn_file_link *out)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    assert_int_equal(mkdir(world_path(&w, "sites"), 0755), 0);
    for (unsigned i = 0; i < 120U; i++) {
        (void)snprintf(path, sizeof path, "sites/%03u", i);
        world_text(world_path(&w, path), path);
        assert_int_equal(chmod(world_path(&w, path), i % 2U ? 0644 : 0600), 0);
    }
    assert_int_equal(world_share(&w, 0, &a, world_path(&w, "sites")), GN_OK);
    assert_int_equal(gn_file_link_parse(out, a.link, strlen(a.link)), GN_OK);
    const struct gn_id bitmap = gn_files_bitmap_id(&out->bitmap);
    assert_int_equal(gn_files_own_path(&w.nodes[0].files->env, path, &bitmap), GN_OK);
    assert_int_equal(rename(path, src), 0);
    gn_files_item_remove(w.nodes[0].files->catalog, &bitmap);
    start_villain(VILLAIN_HONEST);
}

static void a_bitmap_is_not_skipped_while_it_is_being_written(void **state)
{
    static const unsigned peers[] = {0, 2};
    struct gn_file_link link;
    struct stat st;
    uv_work_t blockers[POOL_THREADS];
    (void)state;
    (void)umask(022);
    share_without_bitmap(&link);
    link_to(&link.root, peers, 1); /* The villain cannot serve the manifest, so node 1 fetches it in advance. */
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    print_link(&link, peers, 2);
    assert_int_equal(uv_sem_init(&gate, 0), 0);
    assert_int_equal(world_fetch(&w, 1, &a, uri, world_path(&w, "copy")), GN_OK);
    const uint64_t transfer = a.id;
    assert_true(world_run_until(&w, is_asked, NULL));
    for (unsigned i = 0; i < POOL_THREADS; i++)
        assert_int_equal(uv_queue_work(&w.loop, &blockers[i], stand_still, NULL), 0);
    world_run_for(&w, BITMAP_SEARCH_MS);
    for (unsigned i = 0; i < POOL_THREADS; i++)
        uv_sem_post(&gate);
    assert_int_equal(world_wait(&w, 1, &a, transfer), GN_OK);
    uv_sem_destroy(&gate);
    assert_int_equal(stat(world_path(&w, "copy/119"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0644);
}

static bool has_large_window(void *data)
{
    (void)data;
    return villain.requests >= 10U;
}

static void frames_are_not_decoded_while_the_threads_are_busy(void **state)
{
    static const unsigned peers[] = {2};
    uv_work_t blockers[POOL_THREADS];
    (void)state;
    FILE *file = fopen(src, "w");
    assert_non_null(file);
    for (unsigned i = 0; i < LENGTH / 4096U; i++)
        assert_int_equal(fprintf(file, "%4096u", i), 4096);
    assert_int_equal(fclose(file), 0);
    start_villain(VILLAIN_COMPRESSING);
    link_to(&villain.entry.id, peers, 1);
    assert_int_equal(uv_sem_init(&gate, 0), 0);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    const uint64_t transfer = a.id;
    assert_true(world_run_until(&w, has_large_window, NULL));
    for (unsigned i = 0; i < POOL_THREADS; i++)
        assert_int_equal(uv_queue_work(&w.loop, &blockers[i], stand_still, NULL), 0);
    world_run_for(&w, 300);
    const size_t buffers = w.nodes[1].files->env.buffers->used;
    for (unsigned i = 0; i < POOL_THREADS; i++)
        uv_sem_post(&gate);
    assert_int_equal(world_wait(&w, 1, &a, transfer), GN_OK);
    assert_in_range(buffers, 0, 12); /* The backlog of 2 MiB needs eight buffers. */
    assert_true(world_same(src, dst));
    assert_int_equal(a.dropped, 0);
    uv_sem_destroy(&gate);
}

static void a_provider_of_an_oversized_frame_is_dropped(void **state)
{
    (void)state;
    fetch_after(VILLAIN_HUGE_FRAME);
}

static void a_provider_of_an_invalid_frame_is_dropped(void **state)
{
    (void)state;
    fetch_after(VILLAIN_BROKEN_FRAME);
}

static void wrong_bytes_are_noticed_and_the_malicious_node_is_dropped(void **state)
{
    (void)state;
    fetch_after(VILLAIN_WRONG_BYTE);
}

static void wrong_proofs_are_noticed(void **state)
{
    (void)state;
    fetch_after(VILLAIN_WRONG_PROOF);
}

static void a_wrong_root_is_noticed(void **state)
{
    (void)state;
    fetch_after(VILLAIN_WRONG_ROOT);
}

static void a_file_that_becomes_longer_is_noticed(void **state)
{
    (void)state;
    fetch_after(VILLAIN_WRONG_LENGTH);
}

static void garbage_from_a_provider_is_noticed(void **state)
{
    (void)state;
    fetch_after(VILLAIN_GARBAGE);
}

static void an_answer_without_a_request_is_noticed(void **state)
{
    (void)state;
    fetch_beside(VILLAIN_EAGER); /* one reply too many ends what it serves, or comes too late to matter */
}

static void a_silent_provider_costs_seconds_not_the_transfer(void **state)
{
    (void)state;
    fetch_beside(VILLAIN_SILENT);
}

/* Node 1 downloads a file that ends with zeros. The villain then provides an unrelated second version. */
static void prepare_update(enum villainy how)
{
    static const unsigned honest[] = {0}, malicious[] = {2};
    const char *old = world_path(&w, "old");
    world_file(old, 1000, 7);
    assert_int_equal(truncate(old, 5 << 20), 0);
    assert_int_equal(world_share(&w, 0, &a, old), GN_OK);
    link_to(&a.root, honest, 1);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    world_file(src, 5U << 20U, 8);
    start_villain(how);
    link_to(&villain.entry.id, malicious, 1);
}

static void false_checksums_do_not_damage_an_update(void **state)
{
    (void)state;
    prepare_update(VILLAIN_FALSE_SUMS);
    assert_int_equal(world_fetch_over(&w, 1, &a, uri, dst), GN_OK);
    assert_true(villain.sums_requests > 0);
    assert_true(world_same(src, dst));
}

static bool has_sums_request(void *data)
{
    (void)data;
    return villain.sums_requests > 0;
}

static void a_provider_that_withholds_checksums_is_replaced(void **state)
{
    static const unsigned honest[] = {0};
    const struct gn_api_fetch_request update = {.link = uri, .path = dst, .overwrite = true};
    (void)state;
    prepare_update(VILLAIN_SILENT_SUMS);
    world_answer_init(&a);
    a.call.finish = world_plain;
    gn_files_api_fetch(w.nodes[1].files, &a.call, &update);
    assert_true(world_run(&w, &a.over));
    assert_true(world_run_until(&w, has_sums_request, NULL));
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    link_to(&a.root, honest, 1);
    assert_int_equal(world_fetch_over(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
}

#define GAPS 5U

/* The target is a version of the villain's file of one block that differs in GAPS separate leaves. */
static void prepare_gaps(enum villainy how, unsigned seed)
{
    static const unsigned malicious[] = {2};
    world_file(src, 250000, seed);
    world_file(dst, 250000, seed);
    const int fd = open(dst, O_WRONLY | O_CLOEXEC);
    for (unsigned i = 0; i < GAPS; i++)
        assert_int_equal(pwrite(fd, "edited", 6, (off_t)i * 2 * GN_MERKLE_LEAF), 6);
    assert_int_equal(close(fd), 0);
    start_villain(how);
    link_to(&villain.entry.id, malicious, 1);
}

static void all_gaps_of_a_block_are_requested_together(void **state)
{
    (void)state;
    prepare_gaps(VILLAIN_HONEST, 1);
    villain.held_until = 1U + GAPS;
    assert_int_equal(world_fetch_over(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    assert_int_equal(villain.requests, 1U + GAPS); /* The first request is the probe. */
    assert_int_equal(villain.swarm_requests, GAPS);
    assert_in_range(villain.proof_requests, 1, 2);
}

static void a_probe_does_not_download_a_full_last_leaf(void **state)
{
    static const unsigned provider[] = {2};
    (void)state;
    world_file(src, UINT64_C(16) * GN_MERKLE_LEAF, 1);
    world_file(dst, UINT64_C(16) * GN_MERKLE_LEAF, 1);
    const int fd = open(dst, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "edited", 6, 0), 6);
    assert_int_equal(close(fd), 0);
    start_villain(VILLAIN_HONEST);
    link_to(&villain.entry.id, provider, 1);
    assert_int_equal(world_fetch_over(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    assert_int_equal(villain.requests, 1);
}

static void refused_gaps_are_requested_again(void **state)
{
    static const uint32_t patterns[] = {0x02, 0x08, 0x20, 0x2a, 0x3e};
    (void)state;
    for (unsigned i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        prepare_gaps(VILLAIN_HONEST, i + 1U);
        villain.refused = patterns[i];
        assert_int_equal(world_fetch_over(&w, 1, &a, uri, dst), GN_OK);
        assert_true(world_same(src, dst));
        assert_in_range(villain.requests, 2U + GAPS, 1U + 2U * GAPS);
        villain_stop(&villain);
        villain_on = false;
    }
}

static void half_a_range_is_completed_elsewhere(void **state)
{
    (void)state;
    fetch_beside(VILLAIN_HALF);
}

static void a_lone_malicious_node_is_asked_no_more_and_nothing_of_it_is_believed(void **state)
{
    static const unsigned peers[] = {2};
    (void)state;
    start_villain(VILLAIN_WRONG_PROOF);
    link_to(&villain.entry.id, peers, 1);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    static struct dropped_wait d;
    d.id = a.id;
    assert_true(world_run_until(&w, is_dropped, &d));
    unsigned requests = villain.requests;
    world_run_for(&w, 1500);
    assert_int_equal(villain.requests, requests);
    assert_int_equal(world_transfer(&w, 1, &a, d.id), GN_OK);
    assert_int_equal(a.have, 0);
    assert_int_not_equal(access(dst, F_OK), 0);
}

static void a_provider_that_lies_in_one_gap_and_refuses_the_next_is_dropped(void **state)
{
    static struct dropped_wait d;
    (void)state;
    prepare_gaps(VILLAIN_WRONG_BYTE, 1);
    villain.honest_requests = 1;
    villain.held_until = 1U + GAPS;
    villain.refused = ~UINT32_C(3); /* The villain never gets a second chance to lie. */
    assert_int_equal(world_start_fetch_over(&w, 1, &a, uri, dst), GN_OK);
    d.id = a.id;
    assert_true(world_run_until(&w, is_dropped, &d));
}

/* ---- swarms ---- */

struct have_wait {
    unsigned node;
    uint64_t id, want;
};

static bool has_some(void *data)
{
    static struct world_answer t;
    struct have_wait *h = data;
    return world_transfer(&w, h->node, &t, h->id) == GN_OK && t.have >= h->want;
}

static void a_provider_that_dies_in_mid_transfer_is_replaced(void **state)
{
    static const unsigned peers[] = {0, 3};
    struct gn_id root;
    (void)state;
    world_file(src, LENGTH * 4U, 11);
    assert_int_equal(world_node_start(&w, 3, true), GN_OK);
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    assert_int_equal(world_share(&w, 3, &a, src), GN_OK);
    root = a.root;
    link_to(&root, peers, 2);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    struct have_wait some = {.node = 1, .id = a.id, .want = 2U << 20U};
    assert_true(world_run_until(&w, has_some, &some));
    world_node_stop(&w, 0);
    assert_int_equal(world_wait(&w, 1, &a, some.id), GN_OK);
    assert_true(world_same(src, dst));
}

static void a_second_fetch_helps_the_first_whose_provider_is_gone(void **state)
{
    static const unsigned gone[] = {3}, alive[] = {0};
    char other[1024];
    (void)state;
    (void)snprintf(other, sizeof other, "%s", world_path(&w, "other.bin"));
    world_file(src, LENGTH * 4U, 11);
    assert_int_equal(world_node_start(&w, 3, true), GN_OK);
    assert_int_equal(world_share(&w, 3, &a, src), GN_OK);
    struct gn_id root = a.root;
    link_to(&root, gone, 1);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    struct have_wait some = {.node = 1, .id = a.id, .want = 2U << 20U};
    assert_true(world_run_until(&w, has_some, &some));
    world_node_stop(&w, 3);
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    link_to(&root, alive, 1);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, other), GN_OK);
    assert_int_equal(world_wait(&w, 1, &a, some.id), GN_OK);
    assert_true(world_same(src, dst));
    assert_true(world_same(src, other));
}

static void both_providers_of_a_file_deliver(void **state)
{
    static const unsigned peers[] = {0, 3};
    (void)state;
    world_file(src, LENGTH * 4U, 11);
    assert_int_equal(world_node_start(&w, 3, true), GN_OK);
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    assert_int_equal(world_share(&w, 3, &a, src), GN_OK);
    link_to(&a.root, peers, 2);
    assert_int_equal(world_fetch_all(&w, 1, &a, uri, dst), GN_OK);
    assert_true(world_same(src, dst));
    assert_true(world_served(&w, 0) > LENGTH / 4U);
    assert_true(world_served(&w, 3) > LENGTH / 4U);
}

static void a_node_with_a_part_of_a_file_serves_it(void **state)
{
    static const unsigned origin[] = {0}, partial[] = {1};
    char other[1024];
    struct gn_id root;
    (void)state;
    (void)snprintf(other, sizeof other, "%s", world_path(&w, "other.bin"));
    world_file(src, LENGTH * 4U, 11);
    assert_int_equal(world_node_start(&w, 3, true), GN_OK);
    assert_int_equal(world_share(&w, 0, &a, src), GN_OK);
    root = a.root;
    link_to(&root, origin, 1);
    assert_int_equal(world_fetch(&w, 1, &a, uri, dst), GN_OK);
    uint64_t first = a.id;
    struct have_wait some = {.node = 1, .id = first, .want = 4U << 20U};
    assert_true(world_run_until(&w, has_some, &some));
    link_to(&root, partial, 1); /* node 3 knows only node 1, which is not done yet */
    assert_int_equal(world_fetch(&w, 3, &a, uri, other), GN_OK);
    uint64_t second = a.id;
    assert_int_equal(world_wait(&w, 1, &a, first), GN_OK);
    assert_int_equal(world_wait(&w, 3, &a, second), GN_OK);
    assert_true(world_same(src, other));
    assert_true(world_served(&w, 1) >= LENGTH * 4U);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, start, end)
    const struct CMUnitTest tests[] = {
        T(an_honest_stranger_is_used),
        T(a_provider_without_frames_is_called_outdated_until_its_upgrade),
        T(a_provider_without_frames_does_not_hinder_another_provider),
        T(a_provider_that_rejects_one_stream_is_used_and_is_not_called_outdated),
        T(a_provider_that_rejects_every_stream_is_reported_and_is_tried_again),
        T(the_first_block_is_requested_before_the_info_reply_and_only_once),
        T(a_wrong_size_hint_does_not_affect_the_download),
        T(a_prefetched_block_is_verified_before_it_is_written),
        T(a_provider_is_not_blamed_for_our_own_slow_threads),
        T(a_bitmap_is_not_skipped_while_it_is_being_written),
        T(wrong_bytes_are_noticed_and_the_malicious_node_is_dropped),
        T(wrong_proofs_are_noticed),
        T(a_wrong_root_is_noticed),
        T(a_file_that_becomes_longer_is_noticed),
        T(frames_are_not_decoded_while_the_threads_are_busy),
        T(a_provider_of_an_oversized_frame_is_dropped),
        T(a_provider_of_an_invalid_frame_is_dropped),
        T(garbage_from_a_provider_is_noticed),
        T(an_answer_without_a_request_is_noticed),
        T(a_silent_provider_costs_seconds_not_the_transfer),
        T(false_checksums_do_not_damage_an_update),
        T(a_provider_that_withholds_checksums_is_replaced),
        T(all_gaps_of_a_block_are_requested_together),
        T(refused_gaps_are_requested_again),
        T(a_probe_does_not_download_a_full_last_leaf),
        T(a_provider_that_lies_in_one_gap_and_refuses_the_next_is_dropped),
        T(half_a_range_is_completed_elsewhere),
        T(a_lone_malicious_node_is_asked_no_more_and_nothing_of_it_is_believed),
        T(a_provider_that_dies_in_mid_transfer_is_replaced),
        T(a_second_fetch_helps_the_first_whose_provider_is_gone),
        T(both_providers_of_a_file_deliver),
        T(a_node_with_a_part_of_a_file_serves_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
