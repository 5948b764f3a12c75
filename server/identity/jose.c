#include "server/identity/jose.h"

#include <ctype.h>
#include <nettle/base64.h>

#include "base/formats/json_depth.h"

bytes jose_decode(bytes text, arena *a)
{
    for (size_t i = 0; i < text.n; i++) /* Nettle would skip white space */
        if (!isalnum(text.p[i]) && text.p[i] != '-' && text.p[i] != '_')
            return BYTES_NULL;
    uint8_t *plain = arena_alloc(a, BASE64_DECODE_LENGTH(text.n + 3));
    size_t n, none;
    struct base64_decode_ctx decoder;
    base64url_decode_init(&decoder);
    const bool valid = text.n % 4 != 1 &&
                       base64_decode_update(&decoder, &n, plain, text.n, (const char *)text.p) &&
                       base64_decode_update(&decoder, &none, plain + n, -text.n % 4, "==") &&
                       base64_decode_final(&decoder);
    return valid ? bytes_of(plain, n) : BYTES_NULL;
}

json_t *jose_parse_object(bytes text, err_info *err)
{
    if (json_is_deeper(text, JSON_SAFE_DEPTH)) {
        err_set(err, ERR_INVALID, "it is nested deeper than %d levels", JSON_SAFE_DEPTH);
        return NULL;
    }
    json_error_t error;
    json_t *all = json_loadb((const char *)text.p, text.n,
                             JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL, &error);
    if (json_is_object(all))
        return all;
    if (all)
        err_set(err, ERR_INVALID, "it is not a JSON object");
    else
        err_set(err, ERR_INVALID, "it %s at line %d, column %d",
                json_error_code(&error) == json_error_duplicate_key ? "repeats a name"
                                                                    : "is not valid JSON",
                error.line, error.column);
    json_decref(all);
    return NULL;
}

const char *jose_text(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

bool jose_has(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return value && !json_is_null(value);
}

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

bool jose_lists(const json_t *object, const char *name, const char *text)
{
    const json_t *value = json_object_get(object, name);
    for (size_t i = 0; i < json_array_size(value); i++)
        if (is_text(json_array_get(value, i), text))
            return true;
    return is_text(value, text);
}
