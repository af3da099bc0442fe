package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// An acknowledgement covers all messages before it, as the commit of an offset does.
const messagesPerAck = 1024

// One stream in files, with one subject.
type natsPeer struct {
	js        jetstream.JetStream
	stream    jetstream.Stream
	subject   string
	addresses map[string]string // of the servers, by name
	inFlight  chan published
}

type published struct {
	at     time.Time
	answer jetstream.PubAckFuture
	err    error
}

func dial(address string) (jetstream.JetStream, error) {
	options := []nats.Option{nats.UserInfo(*user, *password), nats.Timeout(patience), nats.NoReconnect()}
	if *authority != "" {
		options = append(options, nats.RootCAs(*authority))
	}
	connection, err := nats.Connect("nats://"+address, options...)
	if err != nil {
		return nil, err
	}
	return jetstream.New(connection, jetstream.WithPublishAsyncMaxPending(2*widestWindow),
		jetstream.WithPublishAsyncTimeout(patience), jetstream.WithDefaultTimeout(patience))
}

// Makes the stream unless it exists. Servers that have just started refuse until they have elected
// a leader.
func (p *natsPeer) createStream() (err error) {
	config := jetstream.StreamConfig{Name: p.subject, Storage: jetstream.FileStorage, Replicas: *replicas}
	for end := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		p.stream, err = p.js.CreateStream(ctx, config)
		cancel()
		if err == nil || time.Now().After(end) {
			return err
		}
	}
}

// Any other server would pass each message on to the leader, or get it from there.
func (p *natsPeer) dialLeader(cluster *jetstream.ClusterInfo) (jetstream.JetStream, error) {
	for name, address := range p.addresses {
		if len(p.addresses) == 1 || cluster.Leader == name {
			return dial(address)
		}
	}
	return nil, fmt.Errorf("%s has no leader", p.subject)
}

func (p *natsPeer) openAtLeader(addresses []string) (err error) {
	for _, address := range addresses {
		if p.js, err = dial(address); err != nil {
			return err
		}
		defer p.js.Conn().Close()
		p.addresses[p.js.Conn().ConnectedServerName()] = address
	}
	if err = p.createStream(); err != nil {
		return err
	}
	if p.js, err = p.dialLeader(p.stream.CachedInfo().Cluster); err != nil {
		return err
	}
	return p.createStream()
}

func connectNats(addresses, topic string, outcomes chan<- outcome) (peer, error) {
	p := &natsPeer{subject: topic, addresses: map[string]string{}, inFlight: make(chan published, widestWindow)}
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

func (p *natsPeer) newProducer() (producer, error) {
	js, err := p.dialLeader(p.stream.CachedInfo().Cluster)
	return func(body []byte) error {
		_, err := js.Publish(context.Background(), p.subject, body)
		return err
	}, err
}

// Like a consumer group, it is durable, and its position survives the loss of a server.
func (p *natsPeer) newDurableConsumer(ctx context.Context) (jetstream.Consumer, error) {
	name := fmt.Sprint("bench", time.Now().UnixMilli())
	created, err := p.stream.CreateConsumer(ctx, jetstream.ConsumerConfig{
		Durable: name, AckPolicy: jetstream.AckAllPolicy, AckWait: time.Hour, MaxAckPending: -1})
	if err != nil {
		return nil, err
	}
	js, err := p.dialLeader(created.CachedInfo().Cluster)
	if err != nil {
		return nil, err
	}
	return js.Consumer(ctx, p.subject, name)
}

// An ordered consumer acknowledges nothing, which makes it the cheapest reader of a stream.
func (p *natsPeer) newConsumer(ctx context.Context) (jetstream.Consumer, error) {
	if *acknowledge {
		return p.newDurableConsumer(ctx)
	}
	return p.stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
}

func (p *natsPeer) consume(ctx context.Context, got func([]byte) bool) error {
	consumer, err := p.newConsumer(ctx)
	if err != nil {
		return err
	}
	done, wanted, received := make(chan error, 1), true, 0
	reading, err := consumer.Consume(func(message jetstream.Msg) {
		if !wanted {
			return
		}
		var err error
		if received++; *acknowledge && received%messagesPerAck == 0 {
			err = message.Ack()
		}
		if wanted = err == nil && got(message.Data()); !wanted {
			done <- err
		}
	}, jetstream.PullMaxMessages(4096))
	if err != nil {
		return err
	}
	defer reading.Stop()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
