package main

import (
	"context"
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

func connectNats(address, topic string, outcomes chan<- outcome) (peer, error) {
	connection, err := nats.Connect("nats://" + address)
	if err != nil {
		return nil, err
	}
	p := &natsPeer{subject: topic, inFlight: make(chan published, widestWindow)}
	p.js, err = jetstream.New(connection, jetstream.WithPublishAsyncMaxPending(2*widestWindow),
		jetstream.WithPublishAsyncTimeout(patience))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	p.stream, err = p.js.CreateStream(ctx, jetstream.StreamConfig{Name: topic, Storage: jetstream.FileStorage})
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
func (p *natsPeer) consume(got func(int) bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	consumer, err := p.stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return err
	}
	done := make(chan struct{})
	reading, err := consumer.Consume(func(jetstream.Msg) {
		if !got(1) {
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
