/* examples/http-client/http_client.c - fetches URLs concurrently, and reuses connections between requests. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <ghostnet/web.h>

struct fetch {
    const char *url;
    gn_time_us begun_at;
    size_t bytes;
    unsigned *failures;
    FILE *out; /* Receives the response body. If NULL, the body's bytes are only counted. */
};

static void on_data(struct gn_http_transfer *a, struct gn_slice data)
{
    struct fetch *f = a->app;
    f->bytes += data.len;
    if (f->out && fwrite(data.data, 1, data.len, f->out) != data.len)
        gn_http_transfer_cancel(a, GN_E_IO);
}

static void on_done(struct gn_http_transfer *a, enum gn_err err)
{
    static const char *const versions[] = {[GN_HTTP_1] = "HTTP/1.1", [GN_HTTP_2] = "HTTP/2", [GN_HTTP_3] = "HTTP/3"};
    struct fetch *f = a->app;
    if (err || a->status >= 400)
        ++*f->failures;
    if (err)
        (void)fprintf(stderr, "%s: %s\n", f->url, a->why);
    else
        (void)fprintf(stderr, "%u  %10zu B  %5llu ms  %-8s  %.*s\n", a->status, f->bytes,
                      (unsigned long long)((gn_os_clock_now() - f->begun_at) / 1000), versions[a->version],
                      (int)a->url.len, (const char *)a->url.data);
}

static void begin_request(struct gn_http_client *client, struct fetch *f)
{
    /* A download may take any time, as long as it progresses. */
    const struct gn_http_request request = {.url = f->url,
                                            .timeout_us = GN_HTTP_NEVER,
                                            .idle_timeout_us = GN_SECONDS(60),
                                            .decompress = true,
                                            .on_data = on_data,
                                            .on_done = on_done,
                                            .app = f};
    f->begun_at = gn_os_clock_now();
    const enum gn_err err = gn_http_client_request(NULL, client, &request);
    if (!err)
        return;
    const char *why = gn_http_request_check(&request);
    (void)fprintf(stderr, "%s: %s\n", f->url, why ? why : gn_err_text(err));
    ++*f->failures;
}

static void print_trace(void *stream, const char *line)
{
    (void)fprintf(stream, "%s\n", line);
}

int main(int argc, char **argv)
{
    struct gn_cookie_jar *jar = NULL;
    struct gn_http_client *client = NULL;
    unsigned failures = 0;
    bool print = false, insecure = false, verbose = false;
    int first = 1;
    for (; first < argc && argv[first][0] == '-'; first++) {
        print = print || strcmp(argv[first], "-p") == 0;
        insecure = insecure || strcmp(argv[first], "-k") == 0;
        verbose = verbose || strcmp(argv[first], "-v") == 0;
    }
    if (argc <= first) {
        (void)fprintf(
            stderr,
            "usage: http-client [-p] [-k] [-v] URL...\n  -p  print the response bodies\n  -v  trace the requests\n"
            "  -k  do not verify certificates\nThe variables http_proxy, https_proxy and no_proxy select a proxy.\n");
        return 2;
    }
    enum gn_err err = gn_cookie_jar_new(&jar, gn_alloc_default());
    const struct gn_http_client_config config = {
        .user_agent = "ghostnet-example",
        .cookies = jar,
        .insecure = insecure,
        .http_proxy = getenv("http_proxy"),
        .https_proxy = getenv("https_proxy"),
        .no_proxy = getenv("no_proxy"),
    };
    if (!err)
        err = gn_http_blocking_new(&client, &config);
    struct fetch *fetches = calloc((size_t)argc, sizeof *fetches);
    if (err || !fetches) {
        (void)fprintf(stderr, "http-client: %s\n", gn_err_text(err ? err : GN_E_NO_MEMORY));
        return 1;
    }
    if (verbose)
        gn_http_client_set_trace(client, print_trace, stderr);
    for (int i = first; i < argc; i++) {
        fetches[i] = (struct fetch){.url = argv[i], .failures = &failures, .out = print ? stdout : NULL};
        begin_request(client, &fetches[i]);
    }
    err = gn_http_blocking_wait(client);
    struct gn_http_client_counters counters;
    gn_http_client_counters(&counters, client);
    (void)fprintf(stderr, "%llu requests, %llu connections\n", (unsigned long long)counters.asks,
                  (unsigned long long)counters.connects);
    gn_http_blocking_free(client);
    gn_cookie_jar_free(jar);
    free(fetches);
    return err || failures > 0;
}
