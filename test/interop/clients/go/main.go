// The drivers of the Go clients. ../driver.ts describes their arguments and their output.
package main

import (
	"context"
	"fmt"
	"os"
	"time"
)

const deadline = 500 * time.Millisecond

type client interface {
	append(topic string, values []string) error
	read(topic string) error
	// wait reads a topic without records until the context ends.
	wait(ctx context.Context, topic string) error
	// code names an error in the words of the client's protocol.
	code(err error) string
}

var clients = map[string]func(address string) client{
	"connect-go": newConnect,
	"grpc-go":    newGrpc,
	"kafka-go":   newKafka,
}

func main() {
	c := clients[os.Args[1]](os.Args[2])
	if err := run(c, os.Args[3], os.Args[4], os.Args[5:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		fmt.Println("error", c.code(err))
	}
}

func run(c client, command, topic string, values []string) error {
	switch command {
	case "append":
		return c.append(topic, values)
	case "read":
		return c.read(topic)
	case "wait":
		ctx, cancel := context.WithTimeout(context.Background(), deadline)
		defer cancel()
		return c.wait(ctx, topic)
	}
	panic("unknown command " + command)
}
