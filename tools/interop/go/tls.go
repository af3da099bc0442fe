//go:build tls

// No release of the client has TLS. The suite gotls builds this file with the commit in tls.mod.

package main

import (
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

func init() {
	producerTransport = append(producerTransport, producer.WithTls(true))
	consumerTransport = append(consumerTransport, consumer.WithTls(true))
}
