package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// load sends one message after the other until the input ends, whatever happens to the brokers.
// It prints "acked KEY" for each SEND_OK, and "stopped" after the last send. For a delivery it
// prints "consumed KEY", "again KEY", or "corrupt KEY" for a wrong body.
type load struct {
	topic    string
	pause    time.Duration // between sends
	consumed sync.Map
}

// failover runs a load at full speed on a new topic. The consumer must get all that was acknowledged.
func (c *cluster) failover() (string, error) {
	if _, err := c.createBySending(); err != nil {
		return "", err
	}
	l := &load{topic: c.topic("auto")}
	member, err := startMember(c, "failover", 0, l.topic, "*", l.receive)
	if err != nil {
		return "", err
	}
	defer member.Shutdown()
	return l.await(l.send(c.producer), 2*c.deadline)
}

// steady runs a slow load with the client's default settings. The group has the topic's name.
// Its consumer goes on until the program is killed.
func steady(s *settings, topic string) (string, error) {
	l := &load{topic: topic, pause: 20 * time.Millisecond}
	member, err := rocketmq.NewPushConsumer(append(consumerTransport,
		consumer.WithNameServer([]string{s.namesrv}), consumer.WithGroupName(topic))...)
	if err != nil {
		return "", err
	}
	err = member.Subscribe(topic, consumer.MessageSelector{}, func(_ context.Context,
		messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, m := range messages {
			l.receive(m)
		}
		return consumer.ConsumeSuccess, nil
	})
	if err != nil {
		return "", err
	}
	if err := member.Start(); err != nil {
		return "", err
	}
	p, err := rocketmq.NewProducer(append(producerTransport,
		producer.WithNameServer([]string{s.namesrv}))...)
	if err != nil {
		return "", err
	}
	if err := p.Start(); err != nil {
		return "", err
	}
	l.send(p)
	select {}
}

func (l *load) receive(m *primitive.MessageExt) {
	// The client appends a separator to the keys.
	k := strings.TrimSpace(m.GetKeys())
	if string(m.Body) != body(k) {
		fmt.Println("corrupt", k)
	} else if _, known := l.consumed.LoadOrStore(k, true); known {
		fmt.Println("again", k)
	} else {
		fmt.Println("consumed", k)
	}
}

// send returns the keys that were acknowledged.
func (l *load) send(p rocketmq.Producer) []string {
	var inputEnded atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		inputEnded.Store(true)
	}()
	var acked []string
	for i := 0; !inputEnded.Load(); i++ {
		sent, err := p.SendSync(context.Background(), newMessage(l.topic, "failover", i))
		if err != nil || sent.Status != primitive.SendOK {
			time.Sleep(5 * time.Millisecond) // The next message tries again.
			continue
		}
		acked = append(acked, key("failover", i))
		fmt.Println("acked", key("failover", i))
		time.Sleep(l.pause)
	}
	fmt.Println("stopped")
	return acked
}

func (l *load) await(owed []string, deadline time.Duration) (string, error) {
	note := fmt.Sprintf("%d messages", len(owed))
	return note, eventually(deadline, func() bool {
		for len(owed) > 0 {
			if _, known := l.consumed.Load(owed[0]); !known {
				return false
			}
			owed = owed[1:]
		}
		return true
	}, func() string { return owed[0] + " was not consumed" })
}
