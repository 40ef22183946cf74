/* examples/http-client/http_client.c - fetches URLs concurrently, and reuses connections between requests. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include <ghostnet/web.h>

struct fetch {
    const char *url;
    uint64_t begun_ms;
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
    struct fetch *f = a->app;
    if (err || a->status >= 400)
        ++*f->failures;
    if (err)
        (void)fprintf(stderr, "%s: %s\n", f->url, a->why);
    else
        (void)fprintf(stderr, "%u  %10zu B  %5llu ms  %s  %.*s\n", a->status, f->bytes,
                      (unsigned long long)(uv_now(uv_default_loop()) - f->begun_ms),
                      a->version == GN_HTTP_2 ? "HTTP/2  " : "HTTP/1.1", (int)a->url.len, (const char *)a->url.data);
}

static enum gn_err begin_request(struct gn_http_client *client, struct fetch *f)
{
    const struct gn_http_request request = {
        .url = f->url, .decompress = true, .on_data = on_data, .on_done = on_done, .app = f};
    f->begun_ms = uv_now(uv_default_loop());
    return gn_http_client_request(NULL, client, &request);
}

static void on_closed(void *data)
{
    (void)data;
}

int main(int argc, char **argv)
{
    struct gn_cookie_jar *jar = NULL;
    struct gn_http_client *client = NULL;
    unsigned failures = 0;
    bool print = false, insecure = false;
    int first = 1;
    for (; first < argc && argv[first][0] == '-'; first++) {
        print = print || strcmp(argv[first], "-p") == 0;
        insecure = insecure || strcmp(argv[first], "-k") == 0;
    }
    if (argc <= first) {
        (void)fprintf(
            stderr,
            "usage: http-client [-p] [-k] URL...\n  -p  print the response bodies\n"
            "  -k  do not verify certificates\nThe variables http_proxy, https_proxy and no_proxy select a proxy.\n");
        return 2;
    }
    enum gn_err err = gn_cookie_jar_new(&jar, gn_alloc_default());
    const struct gn_http_client_config config = {
        .loop = uv_default_loop(),
        .user_agent = "ghostnet-example",
        .cookies = jar,
        .insecure = insecure,
        .http_proxy = getenv("http_proxy"),
        .https_proxy = getenv("https_proxy"),
        .no_proxy = getenv("no_proxy"),
    };
    if (!err)
        err = gn_http_client_new(&client, &config);
    struct fetch *fetches = calloc((size_t)argc, sizeof *fetches);
    if (err || !fetches) {
        (void)fprintf(stderr, "http-client: %s\n", gn_err_text(err ? err : GN_E_NO_MEMORY));
        return 1;
    }
    for (int i = first; i < argc; i++) {
        fetches[i] = (struct fetch){.url = argv[i], .failures = &failures, .out = print ? stdout : NULL};
        err = begin_request(client, &fetches[i]);
        if (err) {
            (void)fprintf(stderr, "%s: %s\n", argv[i], gn_err_text(err));
            failures++;
        }
    }
    (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT); /* Returns when all requests have finished. */
    struct gn_http_client_counters counters;
    gn_http_client_counters(&counters, client);
    (void)fprintf(stderr, "%llu requests, %llu connections\n", (unsigned long long)counters.asks,
                  (unsigned long long)counters.connects);
    gn_http_client_close(client, on_closed, NULL);
    (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    gn_http_client_free(client);
    gn_cookie_jar_free(jar);
    free(fetches);
    return failures > 0;
}
