// SPDX-License-Identifier: Apache-2.0
// Group members of franz-go, started and stopped by the lines that scenarios.py describes.

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type member struct {
	name, kind, group, topic string
	options                  []kgo.Opt
	running                  context.Context
}

func (m *member) say(words ...any) {
	fmt.Println(append([]any{m.name}, words...)...)
}

func (m *member) sayRecord(record *kgo.Record) {
	m.say("record", record.Topic, record.Partition, record.Offset, string(record.Value), record.DeliveryCount())
}

func (m *member) sayPartitions(event string, topics map[string][]int32) {
	for topic, partitions := range topics {
		for _, partition := range partitions {
			m.say(event, topic, partition)
		}
	}
}

// records returns what a poll brought. The end of the member is no error.
func records(fetches kgo.Fetches) ([]*kgo.Record, error) {
	if err := fetches.Err(); err != nil && !errors.Is(err, context.Canceled) {
		return nil, err
	}
	return fetches.Records(), nil
}

func (m *member) groupOptions(revoking func(context.Context, *kgo.Client)) []kgo.Opt {
	options := append(m.options, kgo.ConsumerGroup(m.group), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			m.sayPartitions("assigned", topics)
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			m.sayPartitions("revoked", topics)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, topics map[string][]int32) {
			revoking(ctx, client)
			m.sayPartitions("revoked", topics)
		}))
	switch m.kind {
	case "classic":
		return append(options, kgo.Balancers(kgo.RangeBalancer()), kgo.HeartbeatInterval(200*time.Millisecond))
	case "pattern":
		options = append(options, kgo.ConsumeRegex(), kgo.MetadataMaxAge(time.Second))
	}
	return append(options, kgo.ServerSideBalancer())
}

func (m *member) consume() error {
	client, err := kgo.NewClient(append(m.groupOptions(func(_ context.Context, client *kgo.Client) {
		if err := client.CommitUncommittedOffsets(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, m.name, "commits:", err) // The next owner then reads records twice.
		}
	}), kgo.BlockRebalanceOnPoll())...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	for m.running.Err() == nil {
		polled, err := records(client.PollFetches(m.running))
		if err != nil {
			return err
		}
		for _, record := range polled {
			m.sayRecord(record)
		}
		client.AllowRebalance()
	}
	return nil
}

func (m *member) copy() error {
	session, err := kgo.NewGroupTransactSession(append(m.groupOptions(func(context.Context, *kgo.Client) {}),
		kgo.TransactionalID(m.name), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for m.running.Err() == nil {
		polled, err := records(session.PollFetches(m.running))
		if err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var copies []*kgo.Record
		for _, record := range polled {
			copies = append(copies, &kgo.Record{Topic: m.topic + ".out", Partition: record.Partition, Value: record.Value})
		}
		written := session.ProduceSync(context.Background(), copies...).FirstErr() == nil
		committed, err := session.End(context.Background(), kgo.TransactionEndTry(written))
		// franz-go stops looking for a coordinator if it picks a dead broker twice in a row. It has then
		// aborted the transaction, and reads the records again.
		if errors.Is(err, syscall.ECONNREFUSED) && strings.HasPrefix(err.Error(), "unable to commit transaction offsets") {
			continue
		}
		if err != nil {
			return err
		}
		for _, record := range polled {
			if committed {
				m.sayRecord(record)
			}
		}
	}
	return nil
}

func verdict(record *kgo.Record) kgo.AckStatus {
	switch verb, _, _ := strings.Cut(string(record.Value), ":"); {
	case verb == "poison", verb == "release" && record.DeliveryCount() == 1:
		return kgo.AckRelease
	case verb == "reject":
		return kgo.AckReject
	}
	return kgo.AckAccept
}

func (m *member) share() error {
	var refused sync.Map // Partitions whose acknowledgements failed since the last poll.
	client, err := kgo.NewClient(append(m.options, kgo.ShareGroup(m.group),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					refused.Store(result.Partition, true)
				}
			}
		}))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for m.running.Err() == nil {
		polled, err := records(client.PollFetches(m.running))
		if err != nil {
			return err
		}
		refused.Clear()
		for _, record := range polled {
			m.sayRecord(record)
			if strings.HasPrefix(string(record.Value), "renew") {
				record.Ack(kgo.AckRenew)
			}
		}
		renewed := client.FlushAcks(context.Background())
		for _, record := range polled {
			record.Ack(verdict(record))
		}
		if err := errors.Join(renewed, client.FlushAcks(context.Background())); err != nil {
			return err
		}
		for _, record := range polled {
			if _, failed := refused.Load(record.Partition); !failed && verdict(record) != kgo.AckRelease {
				m.say("settled", string(record.Value))
			}
		}
	}
	return nil
}

func (m *member) run() {
	work := m.consume
	switch m.kind {
	case "share":
		work = m.share
	case "copier":
		work = m.copy
	}
	if err := work(); err != nil {
		m.say("error", err)
	}
	m.say("stopped")
}

func main() {
	stops := map[string]context.CancelFunc{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		if words[0] == "stop" {
			stops[words[1]]()
			continue
		}
		m := &member{name: words[1], kind: words[2], group: words[3], topic: words[4]}
		m.running, stops[m.name] = context.WithCancel(context.Background())
		m.options = []kgo.Opt{kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ConsumeTopics(m.topic),
			kgo.FetchMaxWait(100 * time.Millisecond), kgo.MetadataMinAge(200 * time.Millisecond)}
		if len(words) > 5 {
			m.options = append(m.options, kgo.InstanceID(words[5]))
		}
		go m.run()
	}
}
