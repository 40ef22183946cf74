/* cli/term/qr.h - draws a QR code on a terminal. */
#ifndef GN_CLI_TERM_QR_H
#define GN_CLI_TERM_QR_H

#include <stdio.h>

/* Draws `text` in black on white, with two modules in each character and a margin of four modules. Draws nothing if the
 * text cannot be encoded. */
void gn_qr_print(FILE *out, const char *text);

#endif
