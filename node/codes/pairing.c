/* node/codes/pairing.c - reads, encodes and validates the network settings of `pair`. */
#include "node/codes/pairing.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/hex.h"
#include "base/utf8.h"
#include "node/config/validate.h"

#define KEY_MIN 16U

enum gn_err gn_pairing_load(struct gn_pairing *out, char why[GN_WHY_MAX], const struct gn_config *config)
{
    uint8_t *key = NULL;
    size_t len = 0;
    const char *file = gn_config_text(config, GN_CONF_NETWORK_KEY);
    out->key_len = 0;
    if (gn_config_init(&out->config) || gn_config_copy(&out->config, config, GN_CONF_NETWORK) ||
        gn_config_copy(&out->config, config, GN_CONF_NETWORK_HIDDEN) ||
        gn_config_copy(&out->config, config, GN_CONF_BOOTSTRAP))
        return gn_why_fail(why, GN_E_NO_MEMORY, "cannot copy", "the network settings", NULL);
    const enum gn_err err = *file ? gn_settings_read_secret(&key, &len, why, file) : GN_OK;
    if (err || !*file)
        return err;
    out->key_len = len <= sizeof out->key ? len : 0;
    memcpy(out->key, key, out->key_len);
    sodium_memzero(key, len);
    gn_alloc_free(gn_alloc_default(), key);
    if (out->key_len > 0)
        return GN_OK;
    (void)snprintf(why, GN_WHY_MAX, "the network key in %.400s is too long", file);
    return GN_E_LIMIT;
}

json_t *gn_pairing_encode(const struct gn_pairing *in)
{
    char key[2U * GN_PAIRING_KEY_MAX + 1U];
    json_t *bootstrap = json_array();
    for (size_t i = 0; i < gn_config_len(&in->config, GN_CONF_BOOTSTRAP); i++)
        (void)json_array_append_new(bootstrap, json_string(gn_config_text_at(&in->config, GN_CONF_BOOTSTRAP, i)));
    gn_hex_encode(key, sizeof key, in->key, in->key_len);
    json_t *object = json_pack("{s:s,s:s,s:b,s:o}", "name", gn_config_text(&in->config, GN_CONF_NETWORK), "key", key,
                               "hidden", gn_config_bool(&in->config, GN_CONF_NETWORK_HIDDEN), "bootstrap", bootstrap);
    sodium_memzero(key, sizeof key);
    return object;
}

/* Sets a value from the peer. The value must fit between quotation marks on one line of a configuration file. */
static enum gn_err set_received(struct gn_config *c, enum gn_config_key key, const char *text)
{
    char why[GN_CONF_WHY_MAX];
    if (!text || !*text || (strchr(text, '"') && strchr(text, '\'')) ||
        !gn_utf8_is_text((const uint8_t *)text, strlen(text)))
        return GN_E_INVALID;
    for (const char *at = text; *at; at++) {
        if ((uint8_t)*at < ' ')
            return GN_E_INVALID;
    }
    const enum gn_err err = gn_config_set(c, why, key, text, GN_CONF_FROM_FILE);
    return err && err != GN_E_NO_MEMORY ? GN_E_INVALID : err;
}

enum gn_err gn_pairing_decode(struct gn_pairing *out, const json_t *object)
{
    const json_t *bootstrap = json_object_get(object, "bootstrap");
    const char *key = json_string_value(json_object_get(object, "key"));
    out->key_len = 0;
    enum gn_err err = gn_config_init(&out->config);
    if (!err && (!key || gn_hex_decode(out->key, sizeof out->key, &out->key_len, key, strlen(key)) ||
                 (out->key_len > 0 && out->key_len < KEY_MIN)))
        err = GN_E_INVALID;
    if (!err)
        err = set_received(&out->config, GN_CONF_NETWORK, json_string_value(json_object_get(object, "name")));
    if (!err && json_is_true(json_object_get(object, "hidden")))
        err = set_received(&out->config, GN_CONF_NETWORK_HIDDEN, "yes");
    for (size_t i = 0; !err && i < json_array_size(bootstrap); i++)
        err = set_received(&out->config, GN_CONF_BOOTSTRAP, json_string_value(json_array_get(bootstrap, i)));
    return err;
}

bool gn_pairing_is_same_network(const struct gn_pairing *a, const struct gn_pairing *b)
{
    return strcmp(gn_config_text(&a->config, GN_CONF_NETWORK), gn_config_text(&b->config, GN_CONF_NETWORK)) == 0 &&
           gn_config_bool(&a->config, GN_CONF_NETWORK_HIDDEN) == gn_config_bool(&b->config, GN_CONF_NETWORK_HIDDEN) &&
           a->key_len == b->key_len && sodium_memcmp(a->key, b->key, a->key_len) == 0;
}

void gn_pairing_fini(struct gn_pairing *in)
{
    gn_config_fini(&in->config);
    sodium_memzero(in->key, sizeof in->key);
}
