#include "transport/nat/portmap/os_upnp_xml.h"

#include <miniupnpc/miniupnpc.h>
#include <miniupnpc/upnpreplyparse.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "transport/http/http.h"

static void check_document(struct gn_slice document)
{
    GN_CHECK(document.len <= GN_UPNP_RESPONSE_MAX && document.data[document.len] == '\0');
}

/* Copies as much of `text` as fits, without the white space around it. NULL gives an empty string. */
static void copy_trimmed(char out[GN_UPNP_TEXT_MAX], const char *text)
{
    const struct gn_slice trimmed = gn_upnp_trim(gn_slice_str(text ? text : ""));
    (void)snprintf(out, GN_UPNP_TEXT_MAX, "%.*s", (int)trimmed.len, trimmed.len > 0 ? (const char *)trimmed.data : "");
}

/* Routers are tested with miniupnpc, which resolves a relative URL against the server's root, unlike RFC 3986. */
static bool resolve_control_url(struct gn_upnp_url *out, const char *control, const char *url_base,
                                const struct gn_upnp_url *location)
{
    const struct gn_slice url = gn_upnp_trim(gn_slice_str(control)), base = gn_upnp_trim(gn_slice_str(url_base));
    const size_t scheme_len = strlen("http://");
    if (url.len >= scheme_len && gn_http_slice_like(gn_slice_of(url.data, scheme_len), "http://"))
        return gn_upnp_read_url(out, url, &location->server);
    *out = *location;
    return (base.len == 0 || gn_upnp_read_url(out, base, &location->server)) && gn_upnp_set_path(out, url);
}

size_t gn_upnp_read_description(struct gn_upnp_service out[GN_UPNP_SERVICES_MAX], struct gn_slice document,
                                const struct gn_upnp_url *location)
{
    struct IGDdatas description = {0};
    const struct IGDdatas_service *const listed[GN_UPNP_SERVICES_MAX] = {&description.first, &description.second};
    size_t len = 0;
    check_document(document);
    parserootdesc((const char *)document.data, (int)document.len, &description);
    for (size_t i = 0; i < GN_ARRAY_LEN(listed); i++) {
        copy_trimmed(out[len].type, listed[i]->servicetype);
        const struct gn_slice type = gn_slice_str(out[len].type);
        if (type.len > 0 && gn_http_is_field_value(type) &&
            resolve_control_url(&out[len].control, listed[i]->controlurl, description.urlbase, location))
            len++;
    }
    return len;
}

struct gn_upnp_result gn_upnp_read_result(uint32_t status, struct gn_slice document, const char *element)
{
    struct gn_upnp_result result = {0};
    struct NameValueParserData values;
    char code[GN_UPNP_TEXT_MAX];
    check_document(document);
    ParseNameValue((const char *)document.data, (int)document.len, &values);
    const char *error = GetValueFromNameValueList(&values, "errorCode");
    copy_trimmed(code, error);
    result.code = gn_upnp_read_number(gn_slice_str(code), 10);
    const bool has_error = error && strcmp(code, "0") != 0; /* The code 0 stands for "no error". */
    /* A connection that ends after the head does not show whether an error code would have followed. */
    const bool is_missing = status == 0 || (status == 200 && document.len == 0);
    if (is_missing)
        result.err = GN_E_UNREACHABLE;
    else if (has_error || status != 200)
        result.err = GN_E_REFUSED;
    else if (element)
        copy_trimmed(result.value, GetValueFromNameValueList(&values, element));
    ClearNameValueList(&values);
    return result;
}
