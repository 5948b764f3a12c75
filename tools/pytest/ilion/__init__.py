"""Runs Ilion nodes for tests. With pytest, use the fixtures ilion_node, ilion_keyspace and ilion_ring."""
from .node import Node, TemporaryNode
from .programs import IlionError
from .ring import Ring, RingNode

__all__ = ['IlionError', 'Node', 'Ring', 'RingNode', 'TemporaryNode']
