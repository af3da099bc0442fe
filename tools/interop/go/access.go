package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

// user is a caller in tools/interop/access, which makes the users. A stranger does not sign.
type user struct{ role, name, secret string }

var (
	app          = user{"app", "app", "secret-of-app"}
	refusedUsers = []user{
		{"stranger", "", ""},
		{"wrong_secret", "app", "another-secret"},
		{"no_right", "guest", "secret-of-guest"},
	}
)

// More options of these users' clients, and of those of `steady`. tls.go fills them.
var (
	producerTransport []producer.Option
	consumerTransport []consumer.Option
)

// runAccess tries users with and without rights. A case's group has the name of its topic.
func runAccess(s *settings, r *report) {
	r.run("retry", func() (string, error) { return "", accessRetry(s, s.topic("retry")) })
	r.run("refused", func() (string, error) { return "", accessRefused(s, s.topic("refused")) })
}

func accessRetry(s *settings, topic string) error {
	if err := app.send(s, topic); err != nil {
		return err
	}
	var retried atomic.Bool
	err := app.consume(s, topic, func(m *primitive.MessageExt) consumer.ConsumeResult {
		// A message that can't be sent back is retried in the client, without this property.
		if m.GetProperty(primitive.PropertyRetryTopic) == "" {
			return consumer.ConsumeRetryLater
		}
		retried.Store(true)
		return consumer.ConsumeSuccess
	})
	if err != nil {
		return err
	}
	return eventually(s.deadline, retried.Load, func() string { return "no retry has come" })
}

// accessRefused starts the refused consumers first, and ends when the one with the right is served.
func accessRefused(s *settings, topic string) error {
	if err := app.send(s, topic); err != nil {
		return err
	}
	var leaked, served atomic.Bool
	set := func(flag *atomic.Bool) func(*primitive.MessageExt) consumer.ConsumeResult {
		return func(*primitive.MessageExt) consumer.ConsumeResult {
			flag.Store(true)
			return consumer.ConsumeSuccess
		}
	}
	for _, u := range refusedUsers {
		if err := u.send(s, topic); err == nil || !strings.Contains(err.Error(), "CODE: 16") {
			return fmt.Errorf("a send of %s ends with %v", u.role, err)
		}
		if err := u.consume(s, topic, set(&leaked)); err != nil {
			return err
		}
	}
	if err := app.consume(s, topic, set(&served)); err != nil {
		return err
	}
	err := eventually(s.deadline, served.Load, func() string { return "nothing has come" })
	if leaked.Load() {
		return fmt.Errorf("a refused consumer got a message")
	}
	return err
}

func (u user) credentials() primitive.Credentials {
	return primitive.Credentials{AccessKey: u.name, SecretKey: u.secret}
}

func (u user) send(s *settings, topic string) error {
	p, err := rocketmq.NewProducer(append(producerTransport,
		producer.WithNameServer([]string{s.namesrv}),
		producer.WithGroupName(topic),
		producer.WithInstanceName(topic+"_"+u.role),
		producer.WithSendMsgTimeout(30*time.Second),
		producer.WithCredentials(u.credentials()))...)
	if err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	result, err := p.SendSync(context.Background(), newMessage(topic, u.role, 0))
	if err == nil && result.Status != primitive.SendOK {
		return fmt.Errorf("the send has the status %d", result.Status)
	}
	return err
}

func (u user) consume(s *settings, topic string,
	receive func(*primitive.MessageExt) consumer.ConsumeResult) error {
	member, err := rocketmq.NewPushConsumer(append(consumerTransport,
		consumer.WithNameServer([]string{s.namesrv}),
		consumer.WithGroupName(topic),
		consumer.WithInstance(topic+"_consumer_"+u.role),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset),
		consumer.WithCredentials(u.credentials()))...)
	if err != nil {
		return err
	}
	err = member.Subscribe(topic, consumer.MessageSelector{}, func(_ context.Context,
		messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		return receive(messages[0]), nil
	})
	if err != nil {
		return err
	}
	return member.Start()
}
