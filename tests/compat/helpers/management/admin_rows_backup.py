"""The endpoints for backups; see admin_rows.py. test_backup_safety.py has their own MBeans."""
ROWS = {
    'SELECT': {'GET /api/v1/backups', 'GET /api/v1/backups/status'},
    'MODIFY': {'POST /api/v1/backups/delete'},
    'EXECUTE': {'POST /api/v1/backups/create', 'POST /api/v1/backups/verify', 'POST /api/v1/backups/restore'},
}
