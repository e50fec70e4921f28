// failover HOST:PORT...: publishes numbers with amqp091-go, each until it is confirmed, and prints those that are.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const last = 1000000

// publish goes on from that number until the connection fails, and returns the first that is not confirmed.
func publish(address string, number int) int {
	connection, err := amqp.Dial("amqp://guest:guest@" + address + "/")
	if err != nil {
		return number
	}
	defer connection.Close()
	channel, err := connection.Channel()
	if err != nil || channel.Confirm(false) != nil {
		return number
	}
	confirms := channel.NotifyPublish(make(chan amqp.Confirmation, 1))
	for ; number < last; number++ {
		message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(fmt.Sprintf("%d:", number))}
		if channel.PublishWithContext(context.Background(), "", "numbers", false, false, message) != nil || !(<-confirms).Ack {
			break
		}
		fmt.Println(number)
		time.Sleep(2 * time.Millisecond)
	}
	return number
}

func main() {
	nodes := os.Args[1:]
	for number, attempt := 0, 0; number < last && attempt < 10000; attempt++ {
		number = publish(nodes[attempt%len(nodes)], number)
		time.Sleep(50 * time.Millisecond)
	}
}
