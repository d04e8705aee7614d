// Command client produces to or reads one partition, with franz-go or Sarama and their default options.
// It takes a Request as JSON on standard input, and prints the records that it read as JSON.
package main

import (
	"encoding/json"
	"log"
	"os"
)

type Header struct {
	Key   string
	Value []byte
}

type Record struct {
	Offset      int64
	Key, Value  []byte
	Headers     []Header
	TimestampMs *int64
}

// A Request with Records produces them. Otherwise it reads Count records from Start: beginning, end or time.
type Request struct {
	Library     string
	Brokers     []string
	Topic       string
	Partition   int32
	Records     []Record
	Codec, Acks string
	Start       string
	TimestampMs int64
	Count       int
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var request Request
	check(json.NewDecoder(os.Stdin).Decode(&request))
	produce, read := franzProduce, franzRead
	if request.Library == "sarama" {
		produce, read = saramaProduce, saramaRead
	}
	records := []Record{}
	if len(request.Records) > 0 {
		produce(request)
	} else {
		records = read(request)
	}
	check(json.NewEncoder(os.Stdout).Encode(records))
}
