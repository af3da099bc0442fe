package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The server makes the topic, with the partitions and the flush mode of its configuration.
type kafkaPeer struct {
	client   *kgo.Client
	topic    string
	outcomes chan<- outcome
}

// Messages that wait in the client leave as one batch. The client does not linger for more: with a
// fixed number in flight no more would come.
func connectKafka(address, topic string, outcomes chan<- outcome) (peer, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(),
		kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(),
		kgo.MaxProduceRequestsInflightPerBroker(5), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(2*widestWindow),
		kgo.FetchMaxPartitionBytes(4<<20),
		kgo.RecordDeliveryTimeout(patience), kgo.MetadataMinAge(100*time.Millisecond))
	return &kafkaPeer{client, topic, outcomes}, err
}

func (p *kafkaPeer) send(body []byte) {
	at := time.Now()
	p.client.Produce(context.Background(), &kgo.Record{Topic: p.topic, Value: body},
		func(_ *kgo.Record, err error) { p.outcomes <- outcome{time.Since(at), err} })
}

// Without a group: no offsets are committed.
func (p *kafkaPeer) consume(ctx context.Context, got func([]byte) bool) error {
	p.client.AddConsumeTopics(p.topic)
	for {
		fetches := p.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for records := fetches.RecordIter(); !records.Done(); {
			if !got(records.Next().Value) {
				return nil
			}
		}
	}
}
