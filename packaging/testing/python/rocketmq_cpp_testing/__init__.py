"""Starts a RocketMQ broker, or a simulated cluster with faults, for a test."""

from .cluster import Cluster, ClusterError, SimulatedCluster

__all__ = ["Cluster", "ClusterError", "SimulatedCluster"]
