package main

import (
	"time"

	"github.com/IBM/sarama"
)

func saramaProduce(request Request) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Net.MaxOpenRequests = 1 // Sarama keeps the order of retried records only with this
	config.Producer.RequiredAcks = map[string]sarama.RequiredAcks{
		"0": sarama.NoResponse, "1": sarama.WaitForLocal, "all": sarama.WaitForAll,
	}[request.Acks]
	check(config.Producer.Compression.UnmarshalText([]byte(request.Codec)))
	producer, err := sarama.NewSyncProducer(request.Brokers, config)
	check(err)
	var messages []*sarama.ProducerMessage
	for _, given := range request.Records {
		message := &sarama.ProducerMessage{Topic: request.Topic, Partition: request.Partition}
		message.Key, message.Value = sarama.ByteEncoder(given.Key), sarama.ByteEncoder(given.Value)
		for _, header := range given.Headers {
			message.Headers = append(message.Headers, sarama.RecordHeader{Key: []byte(header.Key), Value: header.Value})
		}
		if given.TimestampMs != nil {
			message.Timestamp = time.UnixMilli(*given.TimestampMs)
		}
		messages = append(messages, message)
	}
	check(producer.SendMessages(messages))
	check(producer.Close())
}

func saramaRead(request Request) []Record {
	client, err := sarama.NewClient(request.Brokers, sarama.NewConfig())
	check(err)
	position := map[string]int64{
		"beginning": sarama.OffsetOldest, "end": sarama.OffsetNewest, "time": request.TimestampMs,
	}[request.Start]
	offset, err := client.GetOffset(request.Topic, request.Partition, position)
	check(err)
	consumer, err := sarama.NewConsumerFromClient(client)
	check(err)
	partition, err := consumer.ConsumePartition(request.Topic, request.Partition, offset)
	check(err)
	var records []Record
	for len(records) < request.Count {
		message := <-partition.Messages()
		timestamp := message.Timestamp.UnixMilli()
		record := Record{Offset: message.Offset, Key: message.Key, Value: message.Value, TimestampMs: &timestamp}
		for _, header := range message.Headers {
			record.Headers = append(record.Headers, Header{string(header.Key), header.Value})
		}
		records = append(records, record)
	}
	return records
}
