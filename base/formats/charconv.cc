#include "base/formats/charconv.h"

#include <charconv>

#ifndef __cpp_lib_to_chars
#error "Ilion needs the C++ library of GCC 11 or later"
#endif

static const std::chars_format formats[] = {std::chars_format::fixed, std::chars_format::scientific,
                                            std::chars_format::general};

char *charconv_shortest(char *out, double d, bool single, charconv_style style)
{
    return single ? std::to_chars(out, out + CHARCONV_MAX, (float)d, formats[style]).ptr
                  : std::to_chars(out, out + CHARCONV_MAX, d, formats[style]).ptr;
}

char *charconv_rounded(char *out, double d, int precision, charconv_style style)
{
    return std::to_chars(out, out + CHARCONV_MAX, d, formats[style], precision).ptr;
}

template <typename real> static const char *parse(const char *text, const char *end, double *ret)
{
    real value;
    const std::from_chars_result r = std::from_chars(text, end, value);
    if (r.ec != std::errc())
        return nullptr;
    *ret = value;
    return r.ptr;
}

const char *charconv_parse(const char *text, const char *end, bool single, double *ret)
{
    return single ? parse<float>(text, end, ret) : parse<double>(text, end, ret);
}
