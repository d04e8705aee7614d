"""Compares the simulator with recorded runs of Apache Kafka on generated fault schedules."""
