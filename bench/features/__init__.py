"""The CPU time of every feature, beside Cassandra 5.0. cases/ has the operations, and the other modules time them."""
