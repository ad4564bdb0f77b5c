// SPDX-License-Identifier: Apache-2.0

// franz-go and sarama in the cases of logins.sh. Each writes the topic's name and returns what it reads.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const patience = 30 * time.Second

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func file(name string) string { return string(must(os.ReadFile(name))) }

var mechanisms = map[string]sasl.Mechanism{
	"PLAIN":         plain.Auth{User: "ann", Pass: file("password")}.AsMechanism(),
	"SCRAM-SHA-256": scram.Auth{User: "ann", Pass: file("password")}.AsSha256Mechanism(),
	"SCRAM-SHA-512": scram.Auth{User: "ann", Pass: file("password")}.AsSha512Mechanism(),
	"OAUTHBEARER":   oauth.Auth{Token: file("token")}.AsMechanism(),
}

func tlsConfig(mechanism string) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(file("node.crt")))
	if mechanism == "certificate" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair("ann.crt", "ann.key"))}
	}
	return config
}

func byFranz(topic, address, mechanism string) string {
	options := []kgo.Opt{kgo.SeedBrokers(address), kgo.DialTLSConfig(tlsConfig(mechanism)), kgo.ConsumeTopics(topic)}
	if mechanism != "certificate" {
		options = append(options, kgo.SASL(mechanisms[mechanism]))
	}
	client := must(kgo.NewClient(options...))
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	must(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(topic)}).First())
	fetches := client.PollFetches(ctx)
	return string(must(fetches.Records(), fetches.Err())[0].Value)
}

type token struct{}

func (token) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: file("token")}, nil
}

// sarama carries SCRAM's messages and leaves their contents to the program: here to franz-go's package.
type scramSteps struct {
	mechanism sasl.Mechanism
	session   sasl.Session
	done      bool
}

func (*scramSteps) Begin(_, _, _ string) error { return nil }
func (steps *scramSteps) Done() bool           { return steps.done }

func (steps *scramSteps) Step(challenge string) (_ string, err error) {
	var message []byte
	if steps.session == nil {
		steps.session, message, err = steps.mechanism.Authenticate(context.Background(), "")
	} else {
		steps.done, message, err = steps.session.Challenge([]byte(challenge))
	}
	return string(message), err
}

func bySarama(topic, address, mechanism string) string {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Net.TLS.Enable, config.Net.TLS.Config = true, tlsConfig(mechanism)
	login := &config.Net.SASL
	login.Enable, login.Mechanism = mechanism != "certificate", sarama.SASLMechanism(mechanism)
	login.User, login.Password, login.TokenProvider = "ann", file("password"), token{}
	login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramSteps{mechanism: mechanisms[mechanism]} }
	client := must(sarama.NewClient([]string{address}, config))
	defer client.Close()
	producer := must(sarama.NewSyncProducerFromClient(client))
	defer producer.Close()
	_, offset, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(topic)})
	partition := must(must(sarama.NewConsumerFromClient(client)).ConsumePartition(topic, 0, must(offset, err)))
	defer partition.Close()
	select {
	case message := <-partition.Messages():
		return string(message.Value)
	case <-time.After(patience):
		return ""
	}
}

func run(client string, roundTrip func(topic, address, mechanism string) string) {
	for _, line := range strings.Split(strings.TrimSpace(file("cases")), "\n") {
		words := strings.Fields(line)
		topic, verdict := client+"-"+words[0], "ok"
		if roundTrip(topic, words[1], words[2]) != topic {
			verdict = "not ok"
		}
		fmt.Printf("%s - %s with %s reads what it wrote\n", verdict, client, words[0])
	}
}

func main() {
	run("franz-go", byFranz)
	run("sarama", bySarama)
}
