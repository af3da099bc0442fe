package main

import (
	"context"
	"encoding/binary"
	"log"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"
)

// Sends what is due once a millisecond, until the time is over or SIGTERM comes. A body begins with
// the time from origin to its send. Returns the number of sends.
func sendAtRate(via peer, origin time.Time) (begun int) {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	all, begin := *rate**seconds, time.Now()
	for ; begun < all && terminated.Err() == nil; time.Sleep(time.Millisecond) {
		for due := int(time.Since(begin).Seconds() * float64(*rate)); begun < min(due, all); begun++ {
			body := make([]byte, max(*size, 8))
			binary.BigEndian.PutUint64(body, uint64(time.Since(origin)))
			via.send(body)
		}
	}
	return begun
}

func awaitCount(counter *atomic.Int64, wanted int, what string) {
	for begin := time.Now(); counter.Load() < int64(wanted); time.Sleep(100 * time.Microsecond) {
		if time.Since(begin) > patience {
			log.Fatalf("%d of %d messages were %s", counter.Load(), wanted, what)
		}
	}
}

// The load of mqbench --rate. It begins once a consumer has read the `earlier` messages.
func measureDelivery(via peer, outcomes <-chan outcome, earlier int) measured {
	var m measured
	var delivered, acknowledged atomic.Int64
	origin := time.Now()
	go func() {
		log.Fatal("the consumer has ended: ", via.consume(context.Background(), func(body []byte) bool {
			if delivered.Load() >= int64(earlier) {
				sentAt := time.Duration(binary.BigEndian.Uint64(body))
				m.latencies = append(m.latencies, time.Since(origin)-sentAt)
			}
			delivered.Add(1)
			return true
		}))
	}()
	go func() {
		for next := range outcomes {
			if next.err != nil {
				log.Fatal("a send has failed: ", next.err)
			}
			m.sendLatencies = append(m.sendLatencies, next.latency)
			acknowledged.Add(1)
		}
	}()
	awaitCount(&delivered, earlier, "delivered")
	m.during(func() {
		m.messages = sendAtRate(via, origin)
		awaitCount(&acknowledged, m.messages, "acknowledged")
		awaitCount(&delivered, earlier+m.messages, "delivered")
	})
	return m
}
