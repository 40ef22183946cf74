/* rpc/routes/qr.c - the route that encodes a link or a ticket as a QR code. */
#include <errno.h>
#include <qrencode.h>

#include "rpc/routes/common.h"

#define TEXT_MAX 2953U /* The capacity in bytes of the largest QR code. */
#define WIDTH_MAX 177  /* The width in modules of the largest QR code. */

/* The text is sent in the body, because a ticket is a secret and URLs appear in the logs of proxies. */
struct qr_request {
    struct gn_slice text;
};

struct qr_code {
    const char *const *rows;
    size_t len;
};

static GN_JSON_TABLE(request_json, struct qr_request, NULL, GN_FIELD(text));
static GN_JSON_TABLE(code_json, struct qr_code, NULL, GN_FIELD_VALUES("rows", rows, len));

static void respond_code(struct gn_rpc_task *t, const QRcode *code)
{
    char cells[WIDTH_MAX][WIDTH_MAX + 1] = {0};
    const char *rows[WIDTH_MAX] = {0};
    GN_CHECK(code->width <= WIDTH_MAX);
    for (int y = 0; y < code->width; y++) {
        for (int x = 0; x < code->width; x++)
            cells[y][x] = code->data[y * code->width + x] & 1U ? '1' : '0';
        rows[y] = cells[y];
    }
    gn_rpc_respond(t, &(struct qr_code){.rows = rows, .len = (size_t)code->width});
}

static void begin_qr(struct gn_rpc_task *t, void *request)
{
    const struct gn_slice text = ((const struct qr_request *)request)->text;
    if (text.len == 0 || text.len > TEXT_MAX) {
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"text\": a QR code holds 1 to 2953 bytes");
        return;
    }
    /* A screen shows the code without damage, so the lowest level of error correction is enough. */
    QRcode *code = QRcode_encodeData((int)text.len, text.data, 0, QR_ECLEVEL_L);
    if (!code) {
        gn_rpc_task_fail(t, gn_err_from_errno(errno), NULL);
        return;
    }
    respond_code(t, code);
    QRcode_free(code);
}

const struct gn_rpc_route gn_rpc_qr_routes[] = {
    {GN_HTTP_POST, "/v1/qr", "encodeQr", "Encode text, such as a link or a ticket, as a QR code",
     .request = request_json, .response = code_json, .begin = begin_qr},
    {.pattern = NULL},
};
