/* node/spaces/deprecated.c - released functions that the product no longer calls. */
#include "node/spaces/deprecated.h"

#include "node/spaces/replica/cipher.h"

size_t gn_spaces_salt(uint8_t salt[GN_RECORD_SALT_MAX], struct gn_slice key, bool sealed)
{
    return gn_cipher_salt(salt, key, sealed);
}

void gn_spaces_get(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_key *req)
{
    const struct gn_api_kv_get_request request = {.space = req->space, .key = req->key, .ticket = req->ticket};
    gn_spaces_get_key(s, call, &request);
}

void gn_spaces_write(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_write *req, bool del)
{
    const struct gn_api_kv_write_request request = {.space = req->space,
                                                    .key = req->key,
                                                    .value = req->value,
                                                    .ttl_s = req->ttl_s,
                                                    .cond = req->cond,
                                                    .version = req->version,
                                                    .wait = req->wait,
                                                    .timeout_s = req->timeout_s};
    gn_spaces_write_key(s, call, &request, del);
}

void gn_spaces_write_batch(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_batch *req)
{
    const struct gn_api_kv_batch_request request = {
        .space = req->space, .items = req->items, .len = req->len, .wait = req->wait, .timeout_s = req->timeout_s};
    gn_spaces_apply_batch(s, call, &request);
}

void gn_spaces_list(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list *req)
{
    const struct gn_api_kv_list_request request = {
        .space = req->space, .prefix = req->prefix, .after = req->after, .limit = req->limit};
    gn_spaces_list_keys(s, call, &request);
}

void gn_spaces_read_page(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list *req)
{
    const struct gn_api_kv_list_request request = {
        .space = req->space, .prefix = req->prefix, .after = req->after, .limit = req->limit};
    gn_spaces_list_values(s, call, &request);
}

void gn_spaces_watch(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_watch *req)
{
    const struct gn_api_kv_watch_request request = {
        .space = req->space, .prefix = req->prefix, .resume = req->resume, .after = req->after};
    gn_spaces_watch_keys(s, call, &request);
}

void gn_spaces_make(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_new *req)
{
    const struct gn_api_space_create request = {.is_public = req->is_public, .is_sealed = req->is_sealed};
    gn_spaces_create(s, call, &request);
}

void gn_spaces_export(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_export *req)
{
    const struct gn_api_space_export_request request = {.space = req->space, .right = req->right, .name = req->name};
    gn_spaces_export_ticket(s, call, &request);
}

void gn_spaces_revoke(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_revoke *req)
{
    const struct gn_api_space_revoke_request request = {
        .space = req->space, .writer = req->writer, .erase = req->erase};
    gn_spaces_revoke_writer(s, call, &request);
}

void gn_spaces_revoke_with(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_revocation *req)
{
    const struct gn_api_space_revoke_request request = {
        .space = req->base.space, .writer = req->base.writer, .erase = req->base.erase, .force = req->force};
    gn_spaces_revoke_writer(s, call, &request);
}
