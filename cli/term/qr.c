/* cli/term/qr.c - draws a QR code with half-block characters. */
#include "cli/term/qr.h"

#include <qrencode.h>
#include <string.h>

#define MARGIN 4
/* Themes redefine the 16 basic colours, but not these two. A scanner needs the colours, so NO_COLOR does not apply. */
#define BLACK_ON_WHITE "\033[38;5;16;48;5;231m"

static unsigned module_at(const QRcode *code, int x, int y)
{
    return x >= 0 && y >= 0 && x < code->width && y < code->width ? code->data[y * code->width + x] & 1U : 0U;
}

void gn_qr_print(FILE *out, const char *text)
{
    static const char *const blocks[] = {" ", "\u2580", "\u2584", "\u2588"};
    QRcode *code = QRcode_encodeData((int)strlen(text), (const unsigned char *)text, 0, QR_ECLEVEL_L);
    if (!code)
        return;
    for (int y = -MARGIN; y < code->width + MARGIN; y += 2) {
        (void)fputs(BLACK_ON_WHITE, out);
        for (int x = -MARGIN; x < code->width + MARGIN; x++)
            (void)fputs(blocks[module_at(code, x, y) | module_at(code, x, y + 1) << 1U], out);
        (void)fputs("\033[0m\n", out);
    }
    QRcode_free(code);
}
