// SPDX-License-Identifier: Apache-2.0
// The readers with sarama and franz-go. README.md has their input and output. They are built in the module of ../traffic.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type read struct {
	name, address, topic, from string
	isCommitted                bool
	time, end                  int64
	finished                   context.Context // At the end of the log, or at the deadline.
	finish                     context.CancelFunc
}

func (r *read) record(offset int64, value []byte) {
	if value == nil {
		value = []byte("NULL")
	}
	fmt.Printf("%s record %d %s\n", r.name, offset, value)
}

func (r *read) says(words ...any) {
	fmt.Print(r.name, " says ", fmt.Sprintln(words...))
}

// Neither client tells its position, so the connection takes the offset from each Fetch.
type watchedConnection struct {
	net.Conn
	read *read
}

func (r *read) Dial(network, address string) (net.Conn, error) {
	connection, err := net.Dial(network, address)
	return watchedConnection{connection, r}, err
}

func (c watchedConnection) Write(request []byte) (int, error) {
	fetch := kmsg.FetchRequest{Version: int16(binary.BigEndian.Uint16(request[6:]))}
	if int16(binary.BigEndian.Uint16(request[4:])) == fetch.Key() {
		body := request[14+binary.BigEndian.Uint16(request[12:]):] // Behind the client's id.
		if fetch.IsFlexible() {
			body = body[1:]
		}
		if err := fetch.ReadFrom(body); err != nil {
			return 0, err
		}
		if len(fetch.Topics) > 0 && fetch.Topics[0].Partitions[0].FetchOffset >= c.read.end {
			c.read.finish()
		}
	}
	return c.Conn.Write(request)
}

func saramaStart(r *read, client sarama.Client) (int64, error) {
	switch r.from {
	case "start":
		return sarama.OffsetOldest, nil
	case "time":
		return client.GetOffset(r.topic, 0, r.time)
	}
	group, err := sarama.NewOffsetManagerFromClient(r.name, client)
	if err != nil {
		return 0, err
	}
	defer group.Close()
	partition, err := group.ManagePartition(r.topic, 0)
	if err != nil {
		return 0, err
	}
	offset, _ := partition.NextOffset()
	return offset, nil
}

func withSarama(r *read) error {
	config := sarama.NewConfig()
	config.Consumer.Return.Errors = true
	config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, r
	if r.isCommitted {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	client, err := sarama.NewClient([]string{r.address}, config)
	if err != nil {
		return err
	}
	defer client.Close()
	offset, err := saramaStart(r, client)
	if err != nil {
		return err
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(r.topic, 0, offset)
	if err != nil {
		return err
	}
	context.AfterFunc(r.finished, partition.AsyncClose)
	var errors sync.WaitGroup
	errors.Add(1)
	go func() {
		defer errors.Done()
		for err := range partition.Errors() {
			r.says(err)
		}
	}()
	for message := range partition.Messages() {
		r.record(message.Offset, message.Value)
	}
	errors.Wait()
	return nil
}

func (r *read) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (r *read) Log(_ kgo.LogLevel, message string, details ...any) {
	if r.finished.Err() == nil { // Closing cancels the last fetch.
		r.says(message, details)
	}
}

func withFranz(r *read) error {
	dial := func(_ context.Context, network, address string) (net.Conn, error) { return r.Dial(network, address) }
	options := []kgo.Opt{kgo.SeedBrokers(r.address), kgo.ConsumeTopics(r.topic), kgo.WithLogger(r), kgo.Dialer(dial)}
	if r.isCommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	switch r.from {
	case "time":
		options = append(options, kgo.ConsumeResetOffset(kgo.NewOffset().AfterMilli(r.time)))
	case "commit":
		options = append(options, kgo.ConsumerGroup(r.name))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for r.finished.Err() == nil {
		fetches := client.PollFetches(r.finished)
		fetches.EachError(func(_ string, _ int32, err error) {
			if err != r.finished.Err() {
				r.says(err)
			}
		})
		fetches.EachRecord(func(record *kgo.Record) { r.record(record.Offset, record.Value) })
	}
	return nil
}

func run(client func(*read) error, row []string) {
	r := read{name: row[0], address: row[1], topic: row[2], isCommitted: row[3] == "read_committed", from: row[4]}
	var seconds time.Duration
	if _, err := fmt.Sscan(strings.Join(row[5:], " "), &r.time, &r.end, &seconds); err != nil {
		panic(err)
	}
	r.finished, r.finish = context.WithTimeout(context.Background(), seconds*time.Second)
	defer r.finish()
	if err := client(&r); err != nil {
		r.says(err)
	} else if r.finished.Err() == context.Canceled {
		fmt.Println(r.name, "end")
	}
}

func main() {
	client := map[string]func(*read) error{"sarama": withSarama, "franz-go": withFranz}[os.Args[1]]
	count, err := strconv.Atoi(os.Args[2])
	if err != nil {
		panic(err)
	}
	slots := make(chan bool, count)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		slots <- true
		go func(row []string) {
			run(client, row)
			<-slots
		}(strings.Fields(input.Text()))
	}
	for ; count > 0; count-- {
		slots <- true
	}
}
