"""The groups of cases, by area. The docstring of a group's function is its line in --list."""

from features.cases import (aggregates, collections, conditions, deletions, expressions, indexes, logins, management, partitions,
                            rows, thrift_calls, tools, transports, vectors, words)

AREAS = (rows, collections, expressions, partitions, deletions, conditions, aggregates, indexes, words, vectors, transports,
         logins, thrift_calls, tools, management)
GROUPS = [group for area in AREAS for group in area.GROUPS]
