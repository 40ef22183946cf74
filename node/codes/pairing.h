/* node/codes/pairing.h - the network settings that `pair` passes from one machine to another. */
#ifndef GN_NODE_CODES_PAIRING_H
#define GN_NODE_CODES_PAIRING_H

#include <jansson.h>

#include "base/why.h"
#include "node/config/config.h"

#define GN_PAIRING_KEY_MAX 4096U

struct gn_pairing {
    struct gn_config config; /* Only `network`, `network-hidden` and `bootstrap` are used. */
    uint8_t key[GN_PAIRING_KEY_MAX];
    size_t key_len; /* The length of the network key, or 0 if the network has no key. */
};

/* The next two functions initialize `out`. The caller must call gn_pairing_fini, even after an error. */

/* Describes the network that `config` selects, and reads its key file. An error is explained in `why`. */
GN_MUST_CHECK enum gn_err gn_pairing_load(struct gn_pairing *out, char why[GN_WHY_MAX], const struct gn_config *config);
/* Returns GN_E_INVALID if a value is invalid or cannot be written to a configuration file, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_pairing_decode(struct gn_pairing *out, const json_t *object);
/* Returns NULL if memory runs out. */
json_t *gn_pairing_encode(const struct gn_pairing *in);
bool gn_pairing_is_same_network(const struct gn_pairing *a, const struct gn_pairing *b);
void gn_pairing_fini(struct gn_pairing *in);

#endif
