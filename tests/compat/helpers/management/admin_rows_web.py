"""The permissions of the endpoints in endpoints_web.def; see admin_rows.py."""
ROWS = {'SELECT': {f'GET /api/v1/{name}' for name in ('definition', 'keyspaces', 'largepartitions', 'session')}}
