package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func franzProduce(request Request) {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(request.Brokers...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codecs[request.Codec]),
	}
	if acks, isWeak := map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck()}[request.Acks]; isWeak {
		options = append(options, kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(options...)
	check(err)
	defer client.Close()
	var records []*kgo.Record
	for _, given := range request.Records {
		record := &kgo.Record{Topic: request.Topic, Partition: request.Partition, Key: given.Key, Value: given.Value}
		for _, header := range given.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader(header))
		}
		if given.TimestampMs != nil {
			record.Timestamp = time.UnixMilli(*given.TimestampMs)
		}
		records = append(records, record)
	}
	check(client.ProduceSync(context.Background(), records...).FirstErr())
}

func franzRead(request Request) []Record {
	start := map[string]kgo.Offset{
		"beginning": kgo.NewOffset().AtStart(),
		"end":       kgo.NewOffset().AtEnd(),
		"time":      kgo.NewOffset().AfterMilli(request.TimestampMs),
	}[request.Start]
	partitions := map[string]map[int32]kgo.Offset{request.Topic: {request.Partition: start}}
	client, err := kgo.NewClient(kgo.SeedBrokers(request.Brokers...), kgo.ConsumePartitions(partitions))
	check(err)
	defer client.Close()
	var records []Record
	for len(records) < request.Count {
		fetches := client.PollRecords(context.Background(), request.Count-len(records))
		check(fetches.Err())
		for _, fetched := range fetches.Records() {
			timestamp := fetched.Timestamp.UnixMilli()
			record := Record{Offset: fetched.Offset, Key: fetched.Key, Value: fetched.Value, TimestampMs: &timestamp}
			for _, header := range fetched.Headers {
				record.Headers = append(record.Headers, Header(header))
			}
			records = append(records, record)
		}
	}
	return records
}
