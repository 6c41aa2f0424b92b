package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"
)

// idleTime is longer than the 10 s for which a fetch of kafka-go waits by default.
const idleTime = 11 * time.Second

type kafkaClient struct {
	address string
}

func newKafka(address string) client {
	return kafkaClient{address}
}

func (c kafkaClient) append(topic string, values []string) error {
	writer := kafka.NewWriter(kafka.WriterConfig{Brokers: []string{c.address}, Topic: topic})
	var messages []kafka.Message
	for _, value := range values {
		messages = append(messages, kafka.Message{Value: []byte(value)})
	}
	return errors.Join(writer.WriteMessages(context.Background(), messages...), writer.Close())
}

func (c kafkaClient) reader(topic string) *kafka.Reader {
	return kafka.NewReader(kafka.ReaderConfig{Brokers: []string{c.address}, Topic: topic})
}

func (c kafkaClient) read(topic string) error {
	reader := c.reader(topic)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), idleTime)
		message, err := reader.ReadMessage(ctx)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			fmt.Println("idle")
			continue
		}
		if err != nil {
			return err
		}
		fmt.Printf("%d %s\n", message.Offset, message.Value)
		if string(message.Value) == "end" {
			return nil
		}
	}
}

func (c kafkaClient) wait(ctx context.Context, topic string) error {
	_, err := c.reader(topic).ReadMessage(ctx)
	return err
}

func (kafkaClient) code(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "deadline_exceeded"
	}
	var ofMessages kafka.WriteErrors
	if errors.As(err, &ofMessages) {
		err = ofMessages[0]
	}
	var code kafka.Error
	if errors.As(err, &code) {
		return fmt.Sprint(int(code))
	}
	return "unknown"
}
