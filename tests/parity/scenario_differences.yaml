# Checks whose outcome on Apache Kafka differs from the simulator's, with the reason. Keys: scenario, variant (or `plain`), check.
acks-0-never-knows:
  plain:
    no-error: aiokafka's producer fails permanently when its connection breaks while it waits to write under acks=0
controller-minority-partition:
  acks-1:
    still-writable: >-
      on Kafka, a follower that happens to take over 9 s to find the new controller is fenced; its leader then waits for the old
      controller, for up to controller.socket.timeout.ms (30 s), to expand the ISR again. Fencepost tries the next controller
      after 2 s
latency-of-the-slowest:
  plain:
    reader-waits: >-
      lag(r1) counts committed records that the consumer has not received; they arrive within milliseconds, but Kafka is polled only
      every 100 ms
