http_parser = cc.find_library('http_parser', has_headers: 'http_parser.h')
leveldb = cc.find_library('leveldb', has_headers: 'leveldb/c.h')

static_files = custom_target('static_files', output: 'static_files.c', depfile: 'static_files.d',
  command: [import('python').find_installation(), files('endpoints/embed.py'), '@OUTPUT@', '@DEPFILE@',
            meson.project_source_root() / 'web', meson.project_source_root() / 'docs'])

admin_needs = [server, http_parser, jansson, nettle, leveldb]
admin_lib = static_library('admin', static_files,
  'http/guard.c', 'http/http.c',
  'request/access.c', 'request/audit.c', 'request/choice.c', 'request/params.c', 'request/relay.c',
  'request/request.c', 'request/restore_choice.c',
  'endpoints/actions.c', 'endpoints/audit.c', 'endpoints/backups.c',
  'endpoints/caches.c', 'endpoints/cidr.c', 'endpoints/clients.c',
  'endpoints/cluster.c', 'endpoints/compactions.c', 'endpoints/files.c', 'endpoints/health.c', 'endpoints/hints.c',
  'endpoints/keyspaces.c', 'endpoints/leaving.c', 'endpoints/metrics.c', 'endpoints/overview.c', 'endpoints/reconfigure.c',
  'endpoints/operations.c',
  'endpoints/repair.c', 'endpoints/ring.c', 'endpoints/samples.c', 'endpoints/session.c', 'endpoints/settings.c', 'endpoints/snapshots.c',
  'endpoints/statements.c',
  'endpoints/storage_ops.c', 'endpoints/streams.c', 'endpoints/table_trends.c', 'endpoints/tables.c', 'endpoints/view_builds.c',
  'endpoints/denylist.c',
  'monitor/history.c', 'monitor/monitor.c', 'monitor/overview.c', 'monitor/reports.c',
  'monitor/readiness.c', 'monitor/sample.c', 'monitor/series.c',
  'monitor/saturation.c', 'monitor/self_check.c',
  'monitor/outcome_check.c', 'monitor/symptom.c',
  'monitor/disk_space.c', 'monitor/events.c', 'monitor/journal.c', 'monitor/recorder.c', 'monitor/request_words.c',
  'monitor/verdict/causes.c', 'monitor/verdict/findings.c', 'monitor/verdict/outcomes.c',
  'monitor/certificate_check.c', 'monitor/verdict/certificates.c', 'monitor/verdict/identity_services.c',
  'monitor/verdict/ownership.c', 'monitor/verdict/runbooks.c', 'monitor/verdict/security.c',
  'monitor/verdict/verdict.c',
  'restart/one_node.c', 'restart/preflight.c', 'restart/rolling.c',
  'console/activity.c', 'console/availability.c', 'console/cql.c', 'console/result.c',
  'admin.c', 'connections.c', 'dispatch.c', 'relay_target.c', 'routes.c',
  include_directories: inc, dependencies: admin_needs, c_args: light_optimization)
admin = declare_dependency(link_with: admin_lib, include_directories: inc, dependencies: admin_needs)
