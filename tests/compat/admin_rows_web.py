"""The permissions of the endpoints in endpoints_web.def; see admin_rows.py."""
ROWS = {'SELECT': {'GET /api/v1/definition', 'GET /api/v1/keyspaces', 'GET /api/v1/session'}}
