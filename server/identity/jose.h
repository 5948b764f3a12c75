/* jose.h: the encodings that tokens and their keys share (RFC 7515). Any input is safe. */
#pragma once
#include <jansson.h>

#include "base/arena.h"
#include "base/errors.h"

/* Decodes base64url without padding into the arena. Returns null if the text is malformed. */
bytes jose_decode(bytes text, arena *a);
/* Parses a JSON object, which the caller releases with json_decref. Returns NULL and sets
 * ERR_INVALID if the text is malformed or has duplicate names. The message quotes no input, and err
 * may be NULL. Every number becomes a real, so that no integer is too large. */
json_t *jose_parse_object(bytes text, err_info *err);
/* A member's text, which lives as long as the object. NULL if it is missing or not a string. */
const char *jose_text(const json_t *object, const char *name);
/* Whether a member is present and not null. Some serializers write null for a missing member. */
bool jose_has(const json_t *object, const char *name);
/* Whether a member is this text, or an array that contains it. */
bool jose_lists(const json_t *object, const char *name, const char *text);
