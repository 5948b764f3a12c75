# Part of the server library, whose front ends call it and whose types it reads.
audit_sources = files('archiver.c', 'audit.c', 'entry.c', 'files.c', 'native.c', 'options.c',
  'request.c', 'subject.c', 'thrift.c')
