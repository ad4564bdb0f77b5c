// SPDX-License-Identifier: Apache-2.0
// franz-go and its registry client, with the commands that serializers.sh describes.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"
)

type order struct {
	ID   int    `avro:"id" json:"id"`
	Name string `avro:"name" json:"name"`
	Note string `avro:"note" json:"note,omitempty"`
}

var (
	types  = map[string]sr.SchemaType{"avro": sr.TypeAvro, "protobuf": sr.TypeProtobuf, "json": sr.TypeJSON}
	header sr.ConfluentHeader
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func encode(schema sr.Schema, id int, value order) []byte {
	switch schema.Type {
	case sr.TypeAvro:
		return append(must(header.AppendEncode(nil, id, nil)), must(avro.Marshal(avro.MustParse(schema.Schema), value))...)
	case sr.TypeJSON:
		return append(must(header.AppendEncode(nil, id, nil)), must(json.Marshal(value))...)
	}
	bytes := must(header.AppendEncode(nil, id, []int{0}))
	bytes = protowire.AppendVarint(protowire.AppendTag(bytes, 1, protowire.VarintType), uint64(value.ID))
	bytes = protowire.AppendString(protowire.AppendTag(bytes, 2, protowire.BytesType), value.Name)
	if value.Note != "" {
		bytes = protowire.AppendString(protowire.AppendTag(bytes, 3, protowire.BytesType), value.Note)
	}
	return bytes
}

func decode(schema sr.Schema, bytes []byte) (value order) {
	switch schema.Type {
	case sr.TypeAvro:
		check(avro.Unmarshal(avro.MustParse(schema.Schema), bytes, &value))
		return value
	case sr.TypeJSON:
		check(json.Unmarshal(bytes, &value))
		return value
	}
	_, bytes, err := header.DecodeIndex(bytes, 1)
	check(err)
	for len(bytes) > 0 {
		number, _, size := protowire.ConsumeField(bytes)
		check(protowire.ParseError(size))
		switch number {
		case 1:
			id, _ := protowire.ConsumeVarint(bytes[1:])
			value.ID = int(id)
		case 2:
			value.Name, _ = protowire.ConsumeString(bytes[1:])
		case 3:
			value.Note, _ = protowire.ConsumeString(bytes[1:])
		}
		bytes = bytes[size:]
	}
	return value
}

func produce(ctx context.Context, client *kgo.Client, registry *sr.Client, prefix string, version int) {
	var schemas map[string][]string
	check(json.Unmarshal(must(os.ReadFile(os.Getenv("SCHEMAS"))), &schemas))
	value := order{ID: version, Name: "größe", Note: map[int]string{2: "new"}[version]}
	for kind, texts := range schemas {
		topic := prefix + "-" + kind
		stored := must(registry.CreateSchema(ctx, topic+"-value", sr.Schema{Schema: texts[version-1], Type: types[kind]}))
		if stored.Version != version {
			log.Fatalf("%s got version %d", topic, stored.Version)
		}
		check(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: encode(stored.Schema, stored.ID, value)}).FirstErr())
	}
}

func consume(ctx context.Context, client *kgo.Client, registry *sr.Client, count int, topics []string) {
	client.AddConsumeTopics(topics...)
	for left := count * len(topics); left > 0; {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			id, rest, err := header.DecodeID(record.Value)
			check(err)
			schema := must(registry.SchemaByID(ctx, id))
			if !strings.Contains(schema.Schema, "Order") {
				log.Fatalf("the schema of %s is not text: %s", record.Topic, schema.Schema)
			}
			value := decode(schema, rest)
			if value.Note == "" {
				value.Note = "-"
			}
			fmt.Println(record.Topic, value.ID, value.Name, value.Note)
			left--
		}
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client := must(kgo.NewClient(kgo.SeedBrokers(os.Args[2]), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	defer client.Close()
	registry := must(sr.NewClient(sr.URLs(os.Args[3])))
	if os.Args[1] == "produce" {
		produce(ctx, client, registry, os.Args[4], must(strconv.Atoi(os.Args[5])))
	} else {
		consume(ctx, client, registry, must(strconv.Atoi(os.Args[4])), os.Args[5:])
	}
}
