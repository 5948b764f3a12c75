"""The permissions of the endpoints of the CQL console, activity and settings; see admin_rows.py."""
ROWS = {
    'SELECT': {'POST /api/v1/cql', *(f'GET /api/v1/{name}' for name in (
        'activity', 'log', 'settings/details', 'slowqueries', 'slowqueries/values'))},
    'MODIFY': {'POST /api/v1/settings/set'},
}
