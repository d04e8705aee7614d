"""The encoders and decoders of Avro, JSON Schema and Protobuf."""
