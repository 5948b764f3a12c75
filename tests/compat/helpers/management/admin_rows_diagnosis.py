"""The permissions of the endpoints that find out why a cluster is slow; see admin_rows.py."""
ROWS = {'SELECT': {f'GET /api/v1/{name}' for name in ('diagnosis', 'events', 'statements', 'toppartitions')},
        'EXECUTE': {'POST /api/v1/diagnosis/accept_loss'}}
