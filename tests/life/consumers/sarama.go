// SPDX-License-Identifier: Apache-2.0

// The consumer of sarama. ../life/consumers.py describes its arguments and its output.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func show(message *sarama.ConsumerMessage) {
	fmt.Printf("%d\t%d\t%s\t%s\n", message.Partition, message.Offset, message.Key, message.Value)
}

type member struct{}

func (member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		show(message)
		session.MarkMessage(message, "")
	}
	return nil
}

func readInGroup(group sarama.ConsumerGroup, topic string) {
	for {
		if err := group.Consume(context.Background(), []string{topic}, member{}); err != nil {
			log.Println(err)
			time.Sleep(100 * time.Millisecond) // While no node runs, it fails at once.
		}
	}
}

func readAlone(consumer sarama.Consumer, topic string) {
	for _, partition := range must(consumer.Partitions(topic)) {
		messages := must(consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)).Messages()
		go func() {
			for message := range messages {
				show(message)
			}
		}()
	}
	select {}
}

func main() {
	brokers, topic, isolation, group := strings.Split(os.Args[1], ","), os.Args[2], os.Args[3], os.Args[5]
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	if isolation == "read_committed" {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	if group == "" {
		readAlone(must(sarama.NewConsumer(brokers, config)), topic)
	} else {
		readInGroup(must(sarama.NewConsumerGroup(brokers, group, config)), topic)
	}
}
