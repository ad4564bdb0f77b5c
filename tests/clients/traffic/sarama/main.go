// SPDX-License-Identifier: Apache-2.0

// sarama's part in traffic.py.
package main

import (
	"bytes"
	"context"
	"crypto/md5"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func write(address, prefix, label string) {
	var topic, codec string
	var partitions, records, size int
	for {
		if _, err := fmt.Scan(&topic, &partitions, &records, &size, &codec); err != nil {
			return
		}
		config := sarama.NewConfig()
		config.Producer.Return.Successes = true // What a SyncProducer asks for.
		config.Producer.Partitioner = sarama.NewManualPartitioner
		config.Producer.Retry.Max = 300 // Its three retries last 0.3 s, and a move takes longer on a busy machine.
		check(config.Producer.Compression.UnmarshalText([]byte(codec)))
		producer, err := sarama.NewSyncProducer([]string{address}, config)
		check(err)
		for number := 0; number < records; number++ {
			var batch []*sarama.ProducerMessage
			for partition := 0; partition < partitions; partition++ {
				head := fmt.Appendf(nil, "%s %s %d %d ", label, topic, partition, number)
				value := bytes.Repeat(head, size/len(head)+1)[:size]
				batch = append(batch, &sarama.ProducerMessage{Topic: prefix + "." + topic,
					Partition: int32(partition), Value: sarama.ByteEncoder(value)})
			}
			check(producer.SendMessages(batch))
		}
		check(producer.Close())
	}
}

// Prints the records of each partition; sarama calls it once for each.
type printer struct{ prefix string }

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (p printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		topic := strings.TrimPrefix(message.Topic, p.prefix+".")
		fmt.Printf("%s %d %d %x\n", topic, message.Partition, message.Offset, md5.Sum(message.Value))
		session.MarkMessage(message, "")
	}
	return nil
}

func read(address, prefix string, topics []string) {
	for i := range topics {
		topics[i] = prefix + "." + topics[i]
	}
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group, err := sarama.NewConsumerGroup([]string{address}, prefix+".sarama", config)
	check(err)
	for {
		if err := group.Consume(context.Background(), topics, printer{prefix}); err != nil {
			log.Println(err)
		}
	}
}

func main() {
	if os.Args[1] == "write" {
		write(os.Args[2], os.Args[3], os.Args[4])
	} else {
		read(os.Args[2], os.Args[3], os.Args[4:])
	}
}
