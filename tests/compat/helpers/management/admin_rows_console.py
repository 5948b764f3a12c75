"""The permissions of the endpoints of the CQL console, activity, settings, restarts and operations; see admin_rows.py."""
ROWS = {
    'SELECT': {'POST /api/v1/cql', *(f'GET /api/v1/{name}' for name in (
        'activity', 'cluster/restart', 'log', 'operations', 'settings/details', 'settings/kept', 'slowqueries',
        'slowqueries/values'))},
    'MODIFY': {'POST /api/v1/settings/forget', 'POST /api/v1/settings/set'},
    'EXECUTE': {f'POST /api/v1/{name}' for name in ('cluster/restart', 'cluster/restart/cancel', 'operations/cancel', 'restart')},
}
