#include "model/type/zone.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/alloc.h"
#include "base/must.h"

enum { DAY_S = 86400, REGION_BYTES_MAX = 64, FILE_BYTES_MAX = 16384 };

/* ---- names ---- */

/* As in Cassandra, the abbreviation of a region with summer time means the region: "PST" in July
 * is "PDT". The offset serves where there is no region, or no tz database. */
static const struct abbreviation {
    const char *name;
    int minutes;
    const char *region;
} abbreviations[] = {
    {"Z", 0, NULL},
    {"UTC", 0, NULL},
    {"GMT", 0, NULL},
    {"UT", 0, NULL},
    {"BST", 60, NULL},
    {"WAT", 60, NULL},
    {"CAT", 120, NULL},
    {"SAST", 120, NULL},
    {"EAT", 180, NULL},
    {"PKT", 300, NULL},
    {"IST", 330, NULL},
    {"NPT", 345, NULL},
    {"ICT", 420, NULL},
    {"WIB", 420, NULL},
    {"WITA", 480, NULL},
    {"MYT", 480, NULL},
    {"SGT", 480, NULL},
    {"HKT", 480, NULL},
    {"AWST", 480, NULL},
    {"WIT", 540, NULL},
    {"JST", 540, NULL},
    {"KST", 540, NULL},
    {"HST", -600, NULL},
    {"ART", -180, NULL},
    {"WET", 0, "Atlantic/Canary"},
    {"WEST", 60, "Atlantic/Canary"},
    {"CET", 60, "Europe/Paris"},
    {"CEST", 120, "Europe/Paris"},
    {"MET", 60, "Europe/Paris"},
    {"MEST", 120, "Europe/Paris"},
    {"EET", 120, "Europe/Bucharest"},
    {"EEST", 180, "Europe/Bucharest"},
    {"MSK", 180, "Europe/Moscow"},
    {"ACST", 570, "Australia/Adelaide"},
    {"ACDT", 630, "Australia/Adelaide"},
    {"AEST", 600, "Australia/Sydney"},
    {"AEDT", 660, "Australia/Sydney"},
    {"NZST", 720, "Pacific/Auckland"},
    {"NZDT", 780, "Pacific/Auckland"},
    {"BRT", -180, "America/Sao_Paulo"},
    {"NST", -210, "America/St_Johns"},
    {"NDT", -150, "America/St_Johns"},
    {"AST", -240, "America/Halifax"},
    {"ADT", -180, "America/Halifax"},
    {"EST", -300, "America/New_York"},
    {"EDT", -240, "America/New_York"},
    {"CST", -360, "America/Chicago"},
    {"CDT", -300, "America/Chicago"},
    {"MST", -420, "America/Denver"},
    {"MDT", -360, "America/Denver"},
    {"PST", -480, "America/Los_Angeles"},
    {"PDT", -420, "America/Los_Angeles"},
    {"AKST", -540, "America/Juneau"},
    {"AKDT", -480, "America/Juneau"},
};

static const struct abbreviation *find_abbreviation(bytes name)
{
    for (size_t i = 0; i < ARRAY_LEN(abbreviations); i++)
        if (bytes_eq_str(name, abbreviations[i].name))
            return &abbreviations[i];
    return NULL;
}

static bytes without_suffix(bytes name, const char *suffix)
{
    size_t n = strlen(suffix);
    return name.n > n && !memcmp(name.p + name.n - n, suffix, n) ? bytes_of(name.p, name.n - n)
                                                                 : name;
}

/* "Pacific Time", "Pacific Standard Time" and "PT" all stand for a region, as in Cassandra. Any
 * other name is returned as it is. */
static bytes region_of(bytes name)
{
    static const struct {
        char words[24], initials[4], region[24];
    } zones[] = {
        {"Coordinated Universal", "UTC", "Etc/UTC"},
        {"Greenwich Mean", "GMT", "Etc/GMT"},
        {"British", "", "Europe/London"},
        {"Western European", "", "Atlantic/Canary"},
        {"Central European", "", "Europe/Paris"},
        {"Eastern European", "", "Europe/Bucharest"},
        {"Moscow", "", "Europe/Moscow"},
        {"West Africa", "", "Africa/Lagos"},
        {"Central Africa", "", "Africa/Maputo"},
        {"East Africa", "", "Africa/Nairobi"},
        {"South Africa", "", "Africa/Johannesburg"},
        {"Israel", "", "Asia/Jerusalem"},
        {"Gulf", "", "Asia/Dubai"},
        {"Pakistan", "", "Asia/Karachi"},
        {"India", "", "Asia/Kolkata"},
        {"China", "", "Asia/Shanghai"},
        {"Hong Kong", "", "Asia/Hong_Kong"},
        {"Singapore", "", "Asia/Singapore"},
        {"Japan", "", "Asia/Tokyo"},
        {"Korean", "", "Asia/Seoul"},
        {"Australian Western", "", "Australia/Perth"},
        {"Australian Central", "", "Australia/Adelaide"},
        {"Australian Eastern", "", "Australia/Sydney"},
        {"New Zealand", "", "Pacific/Auckland"},
        {"Brasilia", "", "America/Sao_Paulo"},
        {"Argentina", "", "America/Buenos_Aires"},
        {"Newfoundland", "", "America/St_Johns"},
        {"Atlantic", "AT", "America/Halifax"},
        {"Eastern", "ET", "America/New_York"},
        {"Central", "CT", "America/Chicago"},
        {"Mountain", "MT", "America/Denver"},
        {"Pacific", "PT", "America/Los_Angeles"},
        {"Alaska", "AKT", "America/Juneau"},
        {"Hawaii-Aleutian", "", "Pacific/Honolulu"},
    };
    static const char *const endings[] = {" Standard Time", " Daylight Time", " Summer Time",
                                          " Time"};
    bytes words = name;
    for (size_t i = 0; i < ARRAY_LEN(endings) && words.n == name.n; i++)
        words = without_suffix(name, endings[i]);
    for (size_t i = 0; i < ARRAY_LEN(zones) && name.n; i++)
        if (bytes_eq_str(words, words.n < name.n ? zones[i].words : zones[i].initials))
            return bytes_str(zones[i].region);
    return name;
}

/* The name comes from a client and becomes a path. Every part begins with a capital letter and has
 * no dot, which keeps it inside the directory and away from the files there that are not zones. */
static bool is_region_name(bytes name)
{
    for (size_t i = 0; i < name.n && i < REGION_BYTES_MAX; i++) {
        uint8_t c = name.p[i];
        bool begins_part = i == 0 || name.p[i - 1] == '/';
        if (c == 0 || c >= 0x80 || (begins_part ? !isupper(c) : !isalnum(c) && !strchr("/_+-", c)))
            return false;
    }
    return name.n && name.n <= REGION_BYTES_MAX && !bytes_eq_str(name, "Factory");
}

const char *zone_directory(void)
{
    const char *dir = getenv("TZDIR");
    return dir && *dir ? dir : "/usr/share/zoneinfo";
}

/* Returns the file's size, or 0. */
static size_t read_region(bytes name, uint8_t ret[FILE_BYTES_MAX])
{
    if (!is_region_name(name))
        return 0;
    char *path autofree = xprintf("%s/%.*s", zone_directory(), (int)name.n, name.p);
    FILE *f = fopen(path, "re");
    if (!f)
        return 0;
    size_t n = fread(ret, 1, FILE_BYTES_MAX, f);
    fclose(f);
    return n;
}

/* ---- offsets ---- */

/* A null file is this machine's zone. */
static bool offset_at(bytes file, int64_t utc_s, int64_t *ret_offset_s)
{
    if (file.p)
        return zone_file_offset(file, utc_s, ret_offset_s);
    time_t t = (time_t)utc_s;
    struct tm tm;
    *ret_offset_s = localtime_r(&t, &tm) ? tm.tm_gmtoff : 0;
    return true;
}

/* The offset after a transition applies once the local time is past it on both clocks. */
static bool offset_of_local(bytes file, int64_t local_s, int64_t *ret_offset_s)
{
    int64_t before, after;
    return offset_at(file, local_s - DAY_S, &before) && offset_at(file, local_s + DAY_S, &after) &&
           offset_at(file, local_s - (before > after ? before : after), ret_offset_s);
}

static bool region_offset(bytes region, int64_t local_s, int64_t *ret_offset_s)
{
    buf file = {0};
    file.n = read_region(region, buf_reserve(&file, FILE_BYTES_MAX));
    bool known = file.n && offset_of_local(buf_view(&file), local_s, ret_offset_s);
    buf_done(&file);
    return known;
}

bool zone_offset(bytes name, int64_t local_s, int64_t *ret_offset_s)
{
    const struct abbreviation *a = find_abbreviation(name);
    if (!a)
        return region_offset(region_of(name), local_s, ret_offset_s);
    if (!a->region || !region_offset(bytes_str(a->region), local_s, ret_offset_s))
        *ret_offset_s = a->minutes * INT64_C(60);
    return true;
}

int64_t zone_local_offset(int64_t local_s)
{
    int64_t offset_s = 0;
    offset_of_local(BYTES_NULL, local_s, &offset_s);
    return offset_s;
}
