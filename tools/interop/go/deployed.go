package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

const refuseEvery = 7

// runDeployed is one instance of an application for system tests. tools/lib/deployments.py has
// the arguments and the output. It is a member of several consumer groups, with default settings.
func runDeployed(s *settings, name string, memberships []string) error {
	var members []rocketmq.PushConsumer
	for _, membership := range memberships {
		member, err := startDeployed(s, name, strings.Split(membership, ";"))
		if err != nil {
			return fmt.Errorf("%s: %w", membership, err)
		}
		members = append(members, member)
	}
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}
	for _, member := range members {
		if err := member.Shutdown(); err != nil {
			return err
		}
	}
	return nil
}

func startDeployed(s *settings, name string, words []string) (rocketmq.PushConsumer, error) {
	orderly, group := words[0] == "orderly", words[1]
	member, err := rocketmq.NewPushConsumer(consumer.WithNameServer([]string{s.namesrv}),
		consumer.WithGroupName(group), consumer.WithConsumerOrder(orderly))
	if err != nil {
		return nil, err
	}
	listener := func(_ context.Context, batch ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		number, err := strconv.Atoi(string(batch[0].Body))
		if err != nil {
			return consumer.ConsumeRetryLater, err
		}
		if number < 0 || !orderly && batch[0].ReconsumeTimes == 0 && number%refuseEvery == 0 {
			fmt.Println(group, name, "refused", number)
			if words[0] == "suspending" {
				return consumer.SuspendCurrentQueueAMoment, nil
			}
			return consumer.ConsumeRetryLater, nil
		}
		fmt.Println(group, name, "consumed", number)
		return consumer.ConsumeSuccess, nil
	}
	for i := 2; i < len(words); i += 2 {
		selector := consumer.MessageSelector{Type: consumer.TAG, Expression: words[i+1]}
		if err := member.Subscribe(words[i], selector, listener); err != nil {
			return nil, err
		}
	}
	if err := member.Start(); err != nil {
		return nil, err
	}
	fmt.Println(group, name, "started", 0)
	return member, nil
}
