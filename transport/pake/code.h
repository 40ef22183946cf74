/* transport/pake/code.h - the short code that `send` and `pair` print, such as 4821-maple-otter-violin.
 *
 * The number is a public channel, through which the two sides find each other. The three words are a secret of 30
 * bits. Nothing that is published may depend on the words, because an attacker could then test guesses offline.
 *
 * A code for the Internet has two more words after the number, such as 4821-walnut-lemon-maple-otter-violin. They
 * extend the channel to 33 bits, so that nobody can list all channels.
 */
#ifndef GN_TRANSPORT_PAKE_CODE_H
#define GN_TRANSPORT_PAKE_CODE_H

#include <stdint.h>

#include "base/err.h"
#include "base/rng.h"
#include "base/slice.h"

#define GN_CODE_WORDS 3U
#define GN_CODE_CHANNEL_WORDS 2U
#define GN_CODE_TEXT_MAX 56U /* Buffer size for a printed code. */
#define GN_CODE_WHY_MAX 160U

struct gn_code {
    uint16_t channel;                              /* A number from 1000 to 9999. */
    uint16_t words[GN_CODE_WORDS];                 /* Indexes into the list of transport/pake/words.h. */
    uint16_t is_long;                              /* 1 in a code for the Internet, and 0 otherwise. */
    uint16_t channel_words[GN_CODE_CHANNEL_WORDS]; /* These are 0 in a short code. */
};

/* Draws a random code. `rng` must have a secret seed. */
void gn_code_generate(struct gn_code *out, struct gn_rng *rng);
/* Turns a new code into a code for the Internet. */
void gn_code_lengthen(struct gn_code *code, struct gn_rng *rng);
void gn_code_print(char out[GN_CODE_TEXT_MAX], const struct gn_code *code);
/* Parses a code in upper or lower case. Any run of characters other than ASCII letters and digits separates the parts.
 * Returns GN_E_INVALID and explains the mistake in `why` if the text is not a code. */
GN_MUST_CHECK enum gn_err gn_code_parse(struct gn_code *out, char why[GN_CODE_WHY_MAX], struct gn_slice text);

#endif
