package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// failover sends one message after the other until the input ends, whatever happens to the brokers.
// It prints a line for each SEND_OK and for what a consumer gets, which must be all of those.
func (c *cluster) failover() (string, error) {
	if _, err := c.createBySending(); err != nil {
		return "", err
	}
	topic := c.topic("auto")
	var consumed sync.Map
	member, err := startMember(c, "failover", 0, topic, "*", func(m *primitive.MessageExt) {
		if _, known := consumed.LoadOrStore(string(m.Body), true); !known {
			fmt.Println("consumed", m.GetKeys())
		}
	})
	if err != nil {
		return "", err
	}
	defer member.Shutdown()
	var inputEnded atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		inputEnded.Store(true)
	}()
	var owed []string
	for i := 0; !inputEnded.Load(); i++ {
		sent, err := c.producer.SendSync(context.Background(), newMessage(topic, "failover", i))
		if err != nil || sent.Status != primitive.SendOK {
			time.Sleep(5 * time.Millisecond) // The next message tries again.
			continue
		}
		owed = append(owed, body(key("failover", i)))
		fmt.Println("acked", i)
	}
	acked := len(owed)
	return fmt.Sprintf("%d messages", acked), eventually(2*c.deadline, func() bool {
		for len(owed) > 0 {
			if _, known := consumed.Load(owed[0]); !known {
				return false
			}
			owed = owed[1:]
		}
		return true
	}, func() string { return owed[0] + " was not consumed" })
}
