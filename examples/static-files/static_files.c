/* examples/static-files/static_files.c - serves the files of a folder over HTTP. Usage: static-files FOLDER [PORT] */
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include <ghostnet/web.h>

/* Responds with the requested file. The last middleware receives every request, so this program needs no routes. */
static bool serve_file(struct gn_exchange *x, const void *config)
{
    gn_uv_http_files_answer(config, x, x->request.path);
    return false;
}

static void print_url(const struct gn_addr *bound)
{
    char text[GN_ADDR_TEXT_MAX];
    gn_addr_print(text, bound);
    (void)printf("http://%s/\n", text);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    struct gn_os_log sink;
    char text[GN_ADDR_TEXT_MAX];
    struct gn_addr addr;
    (void)snprintf(text, sizeof text, "127.0.0.1:%s", argc > 2 ? argv[2] : "0");
    if (argc < 2 || gn_addr_parse(&addr, text, strlen(text)) ||
        gn_os_log_init(&sink, STDERR_FILENO, GN_OS_LOG_TEXT, false)) {
        (void)fprintf(stderr, "usage: static-files FOLDER [PORT]\n");
        return 2;
    }
    const struct gn_log log = {.level = GN_LOG_INFO, .sink = gn_os_log_sink, .sink_data = &sink};
    const struct gn_uv_http_files files = {.alloc = gn_alloc_default(), .folder = argv[1], .pack = true};
    const struct gn_middle chain[] = {
        {gn_middle_request_id, NULL}, {gn_middle_log, NULL}, {serve_file, &files}, {NULL, NULL}};
    const struct gn_uv_app_config config = {
        .loop = uv_default_loop(), .alloc = files.alloc, .log = &log, .chain = chain};
    enum gn_err err = gn_uv_app_serve(&config, &addr, print_url);
    if (err)
        (void)fprintf(stderr, "static-files: cannot serve on %s: %s\n", text, gn_err_text(err));
    gn_os_log_fini(&sink);
    return err ? 1 : 0;
}
