"""Who sent and received what? What clients reported, and what brokers saw of them."""
