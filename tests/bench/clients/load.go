// Load by amqp091-go; measure.py has the arguments and the output.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(at int) int {
	value, err := strconv.Atoi(os.Args[at])
	check(err)
	return value
}

func consume(channel *amqp.Channel, queue string, window int, stride uint64) {
	check(channel.Qos(window, 0, false))
	deliveries, err := channel.Consume(queue, "", window == 0, false, false, false, nil)
	check(err)
	for delivery := range deliveries {
		if delivery.DeliveryTag%stride == 0 {
			fmt.Println(time.Now().UnixNano() - int64(binary.BigEndian.Uint64(delivery.Body)))
		}
		if window > 0 {
			check(delivery.Ack(false))
		}
	}
}

func publish(channel *amqp.Channel, queue string, size, window int, gap time.Duration) {
	message := amqp.Publishing{Body: make([]byte, size), DeliveryMode: amqp.Transient}
	confirms := channel.NotifyPublish(make(chan amqp.Confirmation, window+1))
	if window > 0 {
		check(channel.Confirm(false))
		message.DeliveryMode = amqp.Persistent
	}
	for sent, due := 0, time.Now(); ; sent, due = sent+1, due.Add(gap) {
		time.Sleep(time.Until(due))
		if window > 0 && sent >= window && !(<-confirms).Ack {
			log.Fatal("a message was refused")
		}
		binary.BigEndian.PutUint64(message.Body, uint64(time.Now().UnixNano()))
		check(channel.PublishWithContext(context.Background(), "", queue, false, false, message))
	}
}

func main() {
	connection, err := amqp.Dial("amqp://guest:guest@" + os.Args[2] + ":" + os.Args[3])
	check(err)
	channel, err := connection.Channel()
	check(err)
	if os.Args[1] == "consume" {
		consume(channel, os.Args[4], number(6), uint64(number(7)))
	} else {
		publish(channel, os.Args[4], number(5), number(6), time.Duration(number(7)))
	}
}
