/* node/codes/pairing.h - the network settings that `pair` passes from one machine to another.
 *
 * A function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_NODE_CODES_PAIRING_H
#define GN_NODE_CODES_PAIRING_H

#include "cli/commands/common/cmd.h"

#define GN_INVITATION_KEY_MAX 4096U

struct gn_invitation {
    struct gn_config config; /* Only `network`, `network-hidden` and `bootstrap` are used. */
    uint8_t key[GN_INVITATION_KEY_MAX];
    size_t key_len; /* The length of the network key, or 0 if the network has no key. */
};

/* The next two functions initialize `out`. The caller must call gn_invitation_fini, even after an error. */

/* Describes the network that `config` selects, and reads its key file. */
int gn_invitation_load(struct gn_invitation *out, const struct gn_config *config);
/* Returns GN_E_INVALID if a value is invalid or cannot be written to a configuration file, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_invitation_decode(struct gn_invitation *out, const json_t *object);
/* Returns NULL if memory runs out. */
json_t *gn_invitation_encode(const struct gn_invitation *in);
bool gn_invitation_is_same_network(const struct gn_invitation *a, const struct gn_invitation *b);
void gn_invitation_fini(struct gn_invitation *in);

#endif
