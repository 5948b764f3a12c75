/* methods.h: what the methods of one kind of values share with the table that lists all
 * (methods.c).
 */
#pragma once
#include "cql/script/items.h"

/* args[0]: the object, unless the method is static. n: how many there are. */
#define METHOD(name) int name(machine *m, const method *as, value *args, unsigned n, value *ret)
#define SELF args[0]

int method_out_of_bounds(machine *m, int64_t i);

/* ---- numbers.c ---- */
METHOD(run_number);
METHOD(run_boolean_value);
METHOD(run_math);
METHOD(run_math_of_two);
METHOD(run_round);
METHOD(run_abs);
METHOD(run_least_most);
METHOD(run_is_nan);
METHOD(run_big);
METHOD(run_mod);
METHOD(run_new_big);

/* ---- dates.c ---- */
METHOD(run_get_time);
METHOD(run_new_date);
METHOD(run_get_day);
METHOD(run_new_format);
METHOD(run_format);

/* ---- text.c ---- */
METHOD(run_length);
METHOD(run_char_at);
METHOD(run_substring);
METHOD(run_find);
METHOD(run_begins_ends);
METHOD(run_case);
METHOD(run_trim);
METHOD(run_replace);
METHOD(run_append);
METHOD(run_reverse);
METHOD(run_concat);
METHOD(run_equals_any_case);
METHOD(run_split);
METHOD(run_join);
METHOD(run_new_builder);
METHOD(run_new_text);

/* ---- collections.c ---- */
METHOD(run_size);
METHOD(run_new_collection);
METHOD(run_add);
METHOD(run_add_all);
METHOD(run_get);
METHOD(run_set);
METHOD(run_put);
METHOD(run_sort);
METHOD(run_contains);
METHOD(run_index_of);
METHOD(run_remove);
METHOD(run_clear);
METHOD(run_parts);
METHOD(run_entry);
METHOD(run_get_field);
METHOD(run_set_field);
METHOD(run_is_null);
METHOD(run_new_tuple);
