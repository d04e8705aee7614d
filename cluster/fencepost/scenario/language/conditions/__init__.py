"""The conditions of steps and checks, such as `isr(orders-0).size == 3`."""
