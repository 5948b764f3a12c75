"""The endpoints for CIDR groups; see admin_rows.py."""
ROWS = {
    'SELECT': {'GET /api/v1/cidr/groups', 'GET /api/v1/cidr/stats'},
    'EXECUTE': {'POST /api/v1/cidr/update', 'POST /api/v1/cidr/drop'},
}
