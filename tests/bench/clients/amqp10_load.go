// Load from RabbitMQ's AMQP 1.0 client for Go, for amqp10.py: durable messages of 1 KiB.
//
// It prints "begin" after the warm-up, and then one line of JSON.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sort"
	"sync"
	"time"

	"github.com/Azure/go-amqp"
	rmq "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
)

var (
	port     = flag.Int("port", 5672, "of the broker on 127.0.0.1")
	queue    = flag.String("queue", "amqp10-load", "the queue to declare")
	quorum   = flag.Bool("quorum", false, "declare a quorum queue")
	inFlight = flag.Int("in-flight", 1, "messages without an outcome")
	interval = flag.Duration("interval", 0, "least time between two messages, for each one in flight")
	warmUp   = flag.Duration("warm-up", time.Second, "time that does not count")
	length   = flag.Duration("length", 5*time.Second, "time that counts")
	ctx      = context.Background()
	epoch    = time.Now()
)

func get[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

type latencies struct {
	sync.Mutex
	ms []float64
}

func (l *latencies) add(sent time.Duration) {
	l.Lock()
	defer l.Unlock()
	l.ms = append(l.ms, (time.Since(epoch)-sent).Seconds()*1000)
}

func (l *latencies) take() (ms []float64) {
	l.Lock()
	defer l.Unlock()
	ms, l.ms = l.ms, nil
	return ms
}

func medianAndP99(ms []float64) []float64 {
	if len(ms) == 0 {
		log.Fatal("no message has arrived")
	}
	sort.Float64s(ms)
	return []float64{ms[len(ms)/2], ms[len(ms)*99/100]}
}

func main() {
	flag.Parse()
	address := fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d", *port)
	sending, receiving := get(rmq.Dial(ctx, address, nil)), get(rmq.Dial(ctx, address, nil))
	var specification rmq.IQueueSpecification = &rmq.ClassicQueueSpecification{Name: *queue}
	if *quorum {
		specification = &rmq.QuorumQueueSpecification{Name: *queue}
	}
	get(sending.Management().DeclareQueue(ctx, specification))
	publisher := get(sending.NewPublisher(ctx, &rmq.QueueAddress{Queue: *queue}, nil))
	consumer := get(receiving.NewConsumer(ctx, *queue, nil))

	var confirms, deliveries latencies
	// This client publishes faster than it consumes. Without a bound, the latency would only show the backlog.
	backlog := make(chan bool, 2**inFlight)
	go func() {
		for {
			delivery := get(consumer.Receive(ctx))
			deliveries.add(time.Duration(binary.BigEndian.Uint64(delivery.Message().GetData())))
			get(<-backlog, delivery.Accept(ctx))
		}
	}()
	for i := 0; i < *inFlight; i++ {
		go func(delay time.Duration) {
			for body := make([]byte, 1024); ; {
				time.Sleep(delay)
				backlog <- true
				sent, message := time.Since(epoch), rmq.NewMessage(body)
				binary.BigEndian.PutUint64(body, uint64(sent))
				message.Header = &amqp.MessageHeader{Durable: true, Priority: 4}
				if _, accepted := get(publisher.Publish(ctx, message)).Outcome.(*rmq.StateAccepted); !accepted {
					log.Fatal("a message was not accepted")
				}
				confirms.add(sent)
				delay = sent + *interval - time.Since(epoch)
			}
		}(*interval * time.Duration(i) / time.Duration(*inFlight))
	}

	time.Sleep(*warmUp)
	confirms.take()
	deliveries.take()
	begin := time.Now()
	fmt.Println("begin")
	time.Sleep(*length)
	confirmed, delivered, seconds := confirms.take(), deliveries.take(), time.Since(begin).Seconds()
	json.NewEncoder(os.Stdout).Encode(map[string]any{"messages": len(delivered), "seconds": seconds,
		"confirm": medianAndP99(confirmed), "consumer": medianAndP99(delivered)})
}
