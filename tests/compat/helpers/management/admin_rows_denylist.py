"""The permissions of the endpoints for the partition denylist; see admin_rows.py."""
ROWS = {
    'SELECT': {'GET /api/v1/denylist'},
    'EXECUTE': {f'POST /api/v1/denylist/{action}' for action in ('add', 'remove', 'reload')},
}
