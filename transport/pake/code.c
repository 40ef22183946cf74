/* transport/pake/code.c - generates, prints and parses spoken codes. */
#include "transport/pake/code.h"

#include <stdio.h>
#include <string.h>

#include "transport/pake/words.h"

#define CHANNEL_MIN 1000U
#define CHANNELS 9000U
#define PART_MAX 16U /* Longer parts of a code are truncated, and are then not in the list of words. */

void gn_code_generate(struct gn_code *out, struct gn_rng *rng)
{
    *out = (struct gn_code){.channel = (uint16_t)(CHANNEL_MIN + gn_rng_below(rng, CHANNELS))};
    for (size_t i = 0; i < GN_CODE_WORDS; i++)
        out->words[i] = (uint16_t)gn_rng_below(rng, GN_WORDS);
}

void gn_code_lengthen(struct gn_code *code, struct gn_rng *rng)
{
    code->is_long = 1;
    for (size_t i = 0; i < GN_CODE_CHANNEL_WORDS; i++)
        code->channel_words[i] = (uint16_t)gn_rng_below(rng, GN_WORDS);
}

void gn_code_print(char out[GN_CODE_TEXT_MAX], const struct gn_code *code)
{
    char middle[20] = "";
    if (code->is_long)
        (void)snprintf(middle, sizeof middle, "-%.8s-%.8s", gn_words_at(code->channel_words[0]),
                       gn_words_at(code->channel_words[1]));
    (void)snprintf(out, GN_CODE_TEXT_MAX, "%u%s-%.8s-%.8s-%.8s", code->channel % (CHANNEL_MIN + CHANNELS), middle,
                   gn_words_at(code->words[0]), gn_words_at(code->words[1]), gn_words_at(code->words[2]));
}

/* Returns the lower-case form of a letter or digit, and 0 for any other character. */
static char fold_code_char(uint8_t c)
{
    if (c >= 'A' && c <= 'Z')
        return (char)(c - 'A' + 'a');
    return (char)((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ? c : 0);
}

/* Copies the next run of letters and digits to `out`, and advances *at. Returns false at the end of the text. */
static bool next_code_part(char out[PART_MAX + 1U], size_t *at, struct gn_slice text)
{
    size_t len = 0;
    while (*at < text.len && !fold_code_char(text.data[*at]))
        (*at)++;
    for (; *at < text.len && fold_code_char(text.data[*at]); (*at)++) {
        if (len < PART_MAX)
            out[len++] = fold_code_char(text.data[*at]);
    }
    out[len] = '\0';
    return len > 0;
}

static enum gn_err parse_code_word(uint16_t *out, char why[GN_CODE_WHY_MAX], const char *word)
{
    for (uint16_t i = 0; i < GN_WORDS; i++) {
        if (strncmp(gn_words_at(i), word, GN_WORD_PREFIX) != 0)
            continue;
        *out = i;
        if (strcmp(gn_words_at(i), word) == 0)
            return GN_OK;
        (void)snprintf(why, GN_CODE_WHY_MAX, "'%s' is not a code word. Did you mean '%s'?", word, gn_words_at(i));
        return GN_E_INVALID;
    }
    (void)snprintf(why, GN_CODE_WHY_MAX, "'%s' is not a code word. Check its spelling", word);
    return GN_E_INVALID;
}

enum gn_err gn_code_parse(struct gn_code *out, char why[GN_CODE_WHY_MAX], struct gn_slice text)
{
    char part[PART_MAX + 1U] = "";
    uint16_t words[GN_CODE_CHANNEL_WORDS + GN_CODE_WORDS];
    size_t at = 0, len = 0;
    *out = (struct gn_code){0};
    (void)snprintf(why, GN_CODE_WHY_MAX,
                   "expected four digits and three or five words, such as 4821-maple-otter-violin");
    if (!next_code_part(part, &at, text) || strlen(part) != 4U || strspn(part, "0123456789") != 4U || part[0] == '0')
        return GN_E_INVALID;
    for (size_t i = 0; i < 4U; i++)
        out->channel = (uint16_t)(out->channel * 10 + (part[i] - '0'));
    for (; len < GN_CODE_CHANNEL_WORDS + GN_CODE_WORDS && next_code_part(part, &at, text); len++) {
        if (parse_code_word(&words[len], why, part))
            return GN_E_INVALID;
    }
    out->is_long = len == GN_CODE_CHANNEL_WORDS + GN_CODE_WORDS;
    if ((len != GN_CODE_WORDS && !out->is_long) || next_code_part(part, &at, text))
        return GN_E_INVALID;
    memcpy(out->words, words + len - GN_CODE_WORDS, sizeof out->words);
    if (out->is_long)
        memcpy(out->channel_words, words, sizeof out->channel_words);
    return GN_OK;
}
