storage_sim = files('answer.c', 'ask.c', 'cut.c', 'fault.c', 'files.c', 'flip.c', 'lives.c', 'rows.c', 'rows_draw.c', 'rows_encode.c', 'script.c',
  'reference.c', 'store.c', 'survey.c', 'tenant.c')
