/* transport/pake/words.h - the list of words from which spoken codes are made.
 *
 * The words are in lower case and in alphabetical order. No two words start with the same four letters, and a single
 * typing error never turns one word into another.
 */
#ifndef GN_TRANSPORT_PAKE_WORDS_H
#define GN_TRANSPORT_PAKE_WORDS_H

#define GN_WORDS 1024U
#define GN_WORD_MAX 8U    /* Maximum number of letters in a word. */
#define GN_WORD_PREFIX 4U /* Number of letters that identify a word. No word is shorter. */

/* Returns the word with this index, which must be less than GN_WORDS. */
const char *gn_words_at(unsigned index);

#endif
