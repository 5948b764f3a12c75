#include "runtime/rare_path.h"

bool (*rare_path_hook)(const rare_path *p);
