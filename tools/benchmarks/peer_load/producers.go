package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A producer sends a message over its own connection, and waits for the acknowledgement.
type producer func(body []byte) error

// Each producer sends one message at a time for as long as more returns true. A failure ends the
// program.
func sendWithEach(producers []producer, more func() bool) []time.Duration {
	body := randomBody()
	latencies := make([][]time.Duration, len(producers))
	var senders sync.WaitGroup
	for i, send := range producers {
		senders.Go(func() {
			for more() {
				at := time.Now()
				if err := send(body); err != nil {
					log.Fatal("a send has failed: ", err)
				}
				latencies[i] = append(latencies[i], time.Since(at))
			}
		})
	}
	senders.Wait()
	return slices.Concat(latencies...)
}

// Returns a function that is true count times, but only until atMost has passed.
func limitTo(count int, atMost time.Duration) func() bool {
	var begun atomic.Int64
	begin := time.Now()
	return func() bool { return begun.Add(1) <= int64(count) && time.Since(begin) < atMost }
}

// The load of mqbench --producers, on a stream that has `earlier` messages. The clock runs until the
// consumer has every message.
func measureProducers(server *natsPeer, earlier int) measured {
	all := make([]producer, *producers)
	for i := range all {
		var err error
		if all[i], err = server.newProducer(); err != nil {
			log.Fatal("a producer cannot connect: ", err)
		}
	}
	var delivered atomic.Int64
	go func() {
		log.Fatal("the consumer has ended: ", server.consume(context.Background(), func([]byte) bool {
			delivered.Add(1)
			return true
		}))
	}()
	earlier += len(sendWithEach(all, limitTo(max(*warmup, len(all)), patience)))
	awaitCount(&delivered, earlier, "delivered")

	var m measured
	m.during(func() {
		m.latencies = sendWithEach(all, limitTo(*count, time.Duration(*seconds)*time.Second))
		m.messages = len(m.latencies)
		lastResponse := time.Now()
		awaitCount(&delivered, earlier+m.messages, "delivered")
		m.consumerLag = time.Since(lastResponse)
	})
	return m
}
