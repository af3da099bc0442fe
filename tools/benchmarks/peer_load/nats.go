package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// One stream in files, with one subject.
type natsPeer struct {
	js       jetstream.JetStream
	stream   jetstream.Stream
	subject  string
	inFlight chan published
}

type published struct {
	at     time.Time
	answer jetstream.PubAckFuture
	err    error
}

// Makes the stream, and returns it from the server at address, with the name of that server.
// Servers that have just started refuse until they have elected a leader.
func (p *natsPeer) open(address string) (string, error) {
	connection, err := nats.Connect("nats://" + address)
	if err != nil {
		return "", err
	}
	p.js, err = jetstream.New(connection, jetstream.WithPublishAsyncMaxPending(2*widestWindow),
		jetstream.WithPublishAsyncTimeout(patience))
	if err != nil {
		return "", err
	}
	config := jetstream.StreamConfig{Name: p.subject, Storage: jetstream.FileStorage, Replicas: *replicas}
	for end := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		p.stream, err = p.js.CreateStream(ctx, config)
		cancel()
		if err == nil || time.Now().After(end) {
			return connection.ConnectedServerName(), err
		}
	}
}

// Any other server would pass each message on to the stream's leader.
func (p *natsPeer) openAtLeader(addresses []string) error {
	for _, address := range addresses {
		name, err := p.open(address)
		if err != nil || len(addresses) == 1 || p.stream.CachedInfo().Cluster.Leader == name {
			return err
		}
		p.js.Conn().Close()
	}
	return fmt.Errorf("no server leads the stream %s", p.subject)
}

func connectNats(addresses, topic string, outcomes chan<- outcome) (peer, error) {
	p := &natsPeer{subject: topic, inFlight: make(chan published, widestWindow)}
	err := p.openAtLeader(strings.Split(addresses, ","))
	// A stream answers in order.
	go func() {
		for next := range p.inFlight {
			if next.err == nil {
				select {
				case <-next.answer.Ok():
				case next.err = <-next.answer.Err():
				}
			}
			outcomes <- outcome{time.Since(next.at), next.err}
		}
	}()
	return p, err
}

func (p *natsPeer) send(body []byte) {
	at := time.Now()
	answer, err := p.js.PublishAsync(p.subject, body)
	p.inFlight <- published{at, answer, err}
}

// An ordered consumer acknowledges nothing, which makes it the cheapest reader of a stream.
func (p *natsPeer) consume(got func([]byte) bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	consumer, err := p.stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return err
	}
	done := make(chan struct{})
	reading, err := consumer.Consume(func(message jetstream.Msg) {
		if !got(message.Data()) {
			close(done)
		}
	}, jetstream.PullMaxMessages(4096))
	if err != nil {
		return err
	}
	defer reading.Stop()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
