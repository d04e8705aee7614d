"""Reads Kubernetes resources: those of Strimzi and of Confluent for Kubernetes, and rendered Helm charts."""
