// SPDX-License-Identifier: Apache-2.0
// Starts the image by Testcontainers, and prints the record that a group reads back.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	// The id is the one of the module's own examples.
	container, err := kafka.Run(ctx, os.Args[1], kafka.WithClusterID("test-cluster"))
	must(err)
	brokers, err := container.Brokers(ctx)
	must(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.MetadataMinAge(100*time.Millisecond))
	must(err)
	must(client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("KRaft")}).FirstErr())
	fetches := client.PollFetches(ctx)
	must(fetches.Err())
	fetches.EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
	client.Close()
	must(container.Terminate(ctx))
}
