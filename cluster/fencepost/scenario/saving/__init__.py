"""Turns an experiment that was made by hand on a running cluster into a scenario, and compares their outcomes.

period      which steps are saved, and at which times
producers   workloads for the observed producers
consumers   workloads for the observed consumers
libraries   the library of each workload
operations  steps for what was done to topics and to groups' offsets
cluster     nodes, configs and topics
waits       the longest wait on the cluster
document    puts these together with the faults
outcome     simulates the scenario, and sets its figures beside the cluster's
"""
