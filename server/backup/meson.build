# Only a node with a bucket loads libcurl (destination/http_engine.h).
http_module = shared_module('ilion-http', 'destination/http_engine.c', name_prefix: '', include_directories: inc,
  dependencies: [dependency('libcurl'), dependency('threads')], install: true, install_dir: program_dir)

backup_sources = files(
  'destination/credential_cache.c', 'destination/credential_service.c', 'destination/credentials.c',
  'destination/destination.c', 'destination/directory.c', 'destination/instance_role.c', 'destination/container_role.c',
  'destination/s3.c',
  'destination/s3_address.c', 'destination/s3_client.c', 'destination/seal.c', 'destination/web_identity.c',
  'catalog/catalog.c', 'catalog/log_coverage.c', 'catalog/log_status.c', 'catalog/owner.c', 'catalog/records.c',
  'catalog/saved_schema.c', 'catalog/shipped_log.c', 'catalog/task.c',
  'jobs/coverage.c', 'jobs/damage.c', 'jobs/delete.c', 'jobs/job.c', 'jobs/log_history.c',
  'jobs/log_receipt.c', 'jobs/placement.c',
  'jobs/presence.c', 'jobs/purge.c', 'jobs/roles.c', 'jobs/schedule.c', 'jobs/shipper.c', 'jobs/sweep.c',
  'jobs/take.c', 'jobs/upload.c', 'jobs/verify.c', 'jobs/writer.c',
  'restore/ballots.c', 'restore/choice.c', 'restore/counters.c', 'restore/decisions.c', 'restore/definitions.c',
  'restore/download.c',
  'restore/fetch.c', 'restore/grants.c', 'restore/keyspaces.c', 'restore/lead.c', 'restore/load.c', 'restore/order.c',
  'restore/opening.c', 'restore/pieces.c', 'restore/plan.c', 'restore/point_in_time.c', 'restore/replay.c',
  'restore/script.c', 'restore/service_levels.c', 'restore/survey.c', 'restore/tables.c', 'restore/unfinished.c',
  'backup.c')
