/* tests/fuzz/fuzz_settings.c - any bytes as a file of settings: each line that is not taken is told, and what is taken
 * is right by itself. */
#include <stdio.h>

#include "base/check.h"
#include "node/config/environment.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_config c;
    char told[4096] = "", why[GN_CONF_WHY_MAX];
    FILE *errors = fmemopen(told, sizeof told, "w");

    if (!errors) {
        return 0;
    }
    GN_CHECK(gn_config_init(&c) == GN_OK);
    enum gn_err err = gn_config_read_text(&c, "/f", data, size, errors);
    (void)fclose(errors);
    GN_CHECK((err == GN_E_INVALID) == (told[0] != '\0'));
    char variable[8192], message[GN_WHY_MAX] = "";
    (void)snprintf(variable, sizeof variable, "GHOSTNET_SET_%.*s", (int)size, size ? (const char *)data : "");
    err = gn_config_read_environment(&c, message, (char *[]){variable, NULL});
    GN_CHECK((err != GN_OK) == (message[0] != '\0'));
    struct gn_config again;
    GN_CHECK(gn_config_init(&again) == GN_OK);
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        for (size_t i = 0; i < gn_config_len(&c, (enum gn_config_key)k); i++) {
            GN_CHECK(gn_config_set(&again, why, (enum gn_config_key)k, gn_config_text_at(&c, (enum gn_config_key)k, i),
                                   GN_CONF_FROM_FLAG) == GN_OK);
        }
    }
    gn_config_fini(&again);
    gn_config_fini(&c);
    return 0;
}
