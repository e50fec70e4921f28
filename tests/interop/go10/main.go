// Interop checks with RabbitMQ's AMQP 1.0 client for Go.
//
// RabbitMQ 4.2 fails the two checks with a refused consumer: it ends the session when credit for that link arrives.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/Azure/go-amqp"
	rmq "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
)

// The checks run one after another. Each gets a new deadline and a new connection.
var (
	address    = setting("AMQP_HOST", "127.0.0.1") + ":" + setting("AMQP_PORT", "5672")
	ctx        context.Context
	connection *rmq.AmqpConnection
	management *rmq.AmqpManagement
	names      []string
)

func setting(name, otherwise string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return otherwise
}

// Checks fail by panicking.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func get[T any](value T, err error) T {
	must(err)
	return value
}

func errorOf[T any](_ T, err error) error { return err }
func pointer[T any](value T) *T           { return &value }

func same(what string, got, wanted any) {
	if !reflect.DeepEqual(got, wanted) {
		panic(fmt.Errorf("%s: got %#v, wanted %#v", what, got, wanted))
	}
}

func fails(err error, text string) {
	if err == nil || !strings.Contains(err.Error(), text) {
		panic(fmt.Errorf("got the error %v, wanted %q", err, text))
	}
}

func eventually(what string, attempt func() bool) {
	for !attempt() {
		same(what, ctx.Err(), nil)
		time.Sleep(10 * time.Millisecond)
	}
}

func next[T any](channel <-chan T) T {
	select {
	case value := <-channel:
		return value
	case <-ctx.Done():
		panic(ctx.Err())
	}
}

// Every name needs percent-encoding.
func unique() string {
	names = append(names, fmt.Sprintf("interop go/é;+%%-%d-%d", time.Now().UnixNano(), len(names)))
	return names[len(names)-1]
}

func dial(options *rmq.AmqpConnOptions) *rmq.AmqpConnection {
	return get(rmq.Dial(ctx, "amqp://"+address, options))
}

func declare(queue rmq.IQueueSpecification) string {
	return get(management.DeclareQueue(ctx, queue)).Name()
}

func classic() string { return declare(&rmq.ClassicQueueSpecification{Name: unique()}) }
func stream() string  { return declare(&rmq.StreamQueueSpecification{Name: unique()}) }

func exchange(specification rmq.IExchangeSpecification) string {
	return get(management.DeclareExchange(ctx, specification)).Name()
}

func bind(source, queue, key string, arguments map[string]any) string {
	return get(management.Bind(ctx, &rmq.ExchangeToQueueBindingSpecification{
		SourceExchange: source, DestinationQueue: queue, BindingKey: key, Arguments: arguments}))
}

func awaitReady(queue string, count uint64) {
	eventually("ready messages", func() bool { return get(management.QueueInfo(ctx, queue)).MessageCount() == count })
}

func text(body string) *amqp.Message { return rmq.NewMessage([]byte(body)) }

func outcome(target rmq.ITargetAddress, message *amqp.Message) string {
	publisher := get(connection.NewPublisher(ctx, target, nil))
	result := get(publisher.Publish(ctx, message))
	must(publisher.Close(ctx))
	return strings.TrimPrefix(reflect.TypeOf(result.Outcome).Elem().Name(), "State")
}

func publish(queue string, messages ...*amqp.Message) {
	for _, message := range messages {
		same("outcome", outcome(&rmq.QueueAddress{Queue: queue}, message), "Accepted")
	}
}

func consume(queue string) *rmq.Consumer { return get(connection.NewConsumer(ctx, queue, nil)) }

// Accepts messages with these bodies, and returns the last one.
func expect(consumer *rmq.Consumer, bodies ...string) (last *amqp.Message) {
	for _, body := range bodies {
		delivery := get(consumer.Receive(ctx))
		last = delivery.Message()
		same("body", string(last.GetData()), body)
		must(delivery.Accept(ctx))
	}
	return last
}

// The client reports a refused link at once or at its first use, depending on the broker's attach.
func consumeError(queue string) error {
	consumer, err := connection.NewConsumer(ctx, queue, nil)
	if err != nil {
		return err
	}
	return errorOf(consumer.Receive(ctx))
}

func publishError(target rmq.ITargetAddress) error {
	publisher, err := connection.NewPublisher(ctx, target, nil)
	if err != nil {
		return err
	}
	return errorOf(publisher.Publish(ctx, text("a")))
}

func logins() {
	same("product", connection.Properties()["product"], "RabbitMQ")
	environment := rmq.NewEnvironment("amqp://guest:guest@"+address+"/", &rmq.AmqpConnOptions{
		ContainerID: "orders", MaxSessions: 4, Properties: map[string]any{"connection_name": "orders"}})
	get(environment.NewConnection(ctx))
	must(environment.CloseConnections(ctx))
}

func queueTypes() {
	for kind, queue := range map[rmq.TQueueType]rmq.IQueueSpecification{
		rmq.Classic: &rmq.ClassicQueueSpecification{Name: unique(), AutoExpire: 600000, MessageTTL: 600000,
			OverflowStrategy: &rmq.RejectPublishDlxOverflowStrategy{}, SingleActiveConsumer: true, MaxLength: 9,
			DeadLetterExchange: "x", DeadLetterRoutingKey: "k", MaxLengthBytes: rmq.CapacityGB(5), MaxPriority: 3,
			LeaderLocator: &rmq.ClientLocalLeaderLocator{}},
		rmq.Quorum: &rmq.QuorumQueueSpecification{Name: unique(), DeliveryLimit: 4, TargetClusterSize: 3,
			OverflowStrategy: &rmq.DropHeadOverflowStrategy{}, QuorumInitialGroupSize: 3,
			MaxLengthBytes: rmq.CapacityGB(5), LeaderLocator: &rmq.BalancedLeaderLocator{}},
		rmq.Stream: &rmq.StreamQueueSpecification{Name: unique(), MaxLengthBytes: rmq.CapacityGB(5),
			InitialClusterSize: 3},
	} {
		info := get(management.QueueInfo(ctx, declare(queue)))
		same("declared again", declare(queue), info.Name())
		same("kind", []any{info.Type(), info.IsDurable(), info.IsExclusive(), info.IsAutoDelete()},
			[]any{kind, true, false, false})
		same("argument", info.Arguments()["x-max-length-bytes"], rmq.CapacityGB(5))
		same("members", info.Members(), []string{info.Leader()})
	}
}

func purgeAndDelete() {
	queue := classic()
	publish(queue, text("a"), text("b"))
	awaitReady(queue, 2)
	same("purged", get(management.PurgeQueue(ctx, queue)), 2)
	consumer := consume(queue)
	same("consumers", get(management.QueueInfo(ctx, queue)).ConsumerCount(), uint32(1))
	must(management.DeleteQueue(ctx, queue))
	fails(errorOf(consumer.Receive(ctx)), "amqp:resource-deleted")
	same("missing", errorOf(management.QueueInfo(ctx, queue)), rmq.ErrDoesNotExist)
}

func refusals() {
	err := errorOf(management.DeclareQueue(ctx, &rmq.QuorumQueueSpecification{Name: classic()}))
	same("other queue type", errors.Is(err, rmq.ErrPreconditionFailed), true)
	direct := exchange(&rmq.DirectExchangeSpecification{Name: unique()})
	err = errorOf(management.DeclareExchange(ctx, &rmq.TopicExchangeSpecification{Name: direct}))
	same("other exchange type", errors.Is(err, rmq.ErrPreconditionFailed), true)
	fails(consumeError(unique()), "amqp:not-found")
	fails(publishError(&rmq.QueueAddress{Queue: unique()}), "amqp:not-found")
	fails(publishError(&rmq.ExchangeAddress{Exchange: unique()}), "amqp:not-found")
}

func temporaryQueues() {
	owner := dial(nil)
	exclusive := get(owner.Management().DeclareQueue(ctx, &rmq.AutoGeneratedQueueSpecification{IsExclusive: true}))
	fails(consumeError(exclusive.Name()), "amqp:resource-locked")
	must(owner.Close(ctx))
	automatic := declare(&rmq.AutoGeneratedQueueSpecification{IsAutoDelete: true})
	must(consume(automatic).Close(ctx))
	for _, queue := range []string{exclusive.Name(), automatic} {
		eventually("deletion", func() bool { return errorOf(management.QueueInfo(ctx, queue)) == rmq.ErrDoesNotExist })
	}
}

func bindings() {
	queue, key := classic(), "a b/é&=;"
	consumer := consume(queue)
	for _, kind := range []rmq.IExchangeSpecification{
		&rmq.DirectExchangeSpecification{Name: unique()}, &rmq.TopicExchangeSpecification{Name: unique()},
		&rmq.FanOutExchangeSpecification{Name: unique()},
		&rmq.CustomExchangeSpecification{Name: unique(), ExchangeTypeName: "direct"},
	} {
		target := &rmq.ExchangeAddress{Exchange: exchange(kind), Key: key}
		path := bind(target.Exchange, queue, key, nil)
		same("bound", outcome(target, text("a")), "Accepted")
		got := expect(consumer, "a").Annotations
		same("route", []any{got["x-exchange"], got["x-routing-key"]}, []any{target.Exchange, key})
		must(management.Unbind(ctx, path))
		same("unbound", outcome(target, text("b")), "Released")
	}
}

func headersBehindAnExchange() {
	target := &rmq.ExchangeAddress{Exchange: exchange(&rmq.FanOutExchangeSpecification{Name: unique()})}
	headers := exchange(&rmq.HeadersExchangeSpecification{Name: unique()})
	path := get(management.Bind(ctx, &rmq.ExchangeToExchangeBindingSpecification{
		SourceExchange: target.Exchange, DestinationExchange: headers}))
	bind(headers, classic(), "", map[string]any{"x-match": "all", "colour": "red", "size": 3})
	message := text("a")
	same("no headers", outcome(target, message), "Released")
	message.ApplicationProperties = map[string]any{"colour": "red", "size": 3}
	same("headers", outcome(target, message), "Accepted")
	must(management.Unbind(ctx, path))
	same("unbound", outcome(target, message), "Released")
}

func addressInTheMessage() {
	queue := declare(&rmq.ClassicQueueSpecification{Name: unique(), MaxLength: 1,
		OverflowStrategy: &rmq.RejectPublishOverflowStrategy{}})
	message := get(rmq.NewMessageWithAddress([]byte("a"), &rmq.QueueAddress{Queue: queue}))
	same("room", outcome(nil, message), "Accepted")
	same("full", outcome(nil, message), "Rejected")
	must(rmq.MessagePropertyToAddress(message, &rmq.ExchangeAddress{Exchange: "amq.direct", Key: unique()}))
	same("no route", outcome(nil, message), "Released")
	must(rmq.MessagePropertyToAddress(message, &rmq.QueueAddress{Queue: unique()}))
	same("no queue", outcome(nil, message), "Released")
}

func publisherOfADeletedQueue() {
	queue := classic()
	publisher := get(connection.NewPublisher(ctx, &rmq.QueueAddress{Queue: queue}, nil))
	get(publisher.Publish(ctx, text("a")))
	must(management.DeleteQueue(ctx, queue))
	eventually("detach", func() bool { return errorOf(publisher.Publish(ctx, text("b"))) != nil })
	fails(errorOf(publisher.Publish(ctx, text("c"))), "amqp:resource-deleted")
}

func everySection() {
	queue, moment := classic(), time.UnixMilli(1700000000123)
	consumer := consume(queue)
	for _, sent := range []*amqp.Message{{Data: [][]byte{{1}, {2, 3}}}, {Value: "text"},
		{Value: map[string]any{"a": []int32{1, 2}}}, {Sequence: [][]any{{"a", true}, {1.5}}}} {
		sent.Header = &amqp.MessageHeader{Durable: true, Priority: 7, TTL: time.Hour}
		sent.Annotations, sent.Footer = amqp.Annotations{"x-own": uint16(3)}, amqp.Annotations{"x-sum": "9"}
		sent.Properties = &amqp.MessageProperties{MessageID: amqp.UUID{1}, UserID: []byte("guest"),
			Subject: pointer("s"), ReplyTo: pointer("elsewhere"), CorrelationID: uint64(1 << 63),
			ContentType: pointer("a/b"), CreationTime: &moment, GroupID: pointer("g"), GroupSequence: pointer(uint32(2))}
		sent.ApplicationProperties = map[string]any{"a": int8(-1), "b": uint64(1 << 63), "c": float32(0.5), "d": nil}
		publish(queue, sent)
		got, wanted := get(consumer.Receive(ctx)).Message(), &amqp.Message{}
		must(wanted.UnmarshalBinary(get(sent.MarshalBinary())))
		wanted.Header.FirstAcquirer = true
		parts := func(m *amqp.Message) []any {
			return []any{*m.Header, m.Annotations["x-own"], *m.Properties, m.ApplicationProperties, m.Data, m.Value,
				m.Sequence, m.Footer}
		}
		same("message", parts(got), parts(wanted))
	}
}

func bigBodyInSmallFrames() {
	queue, body := classic(), bytes.Repeat([]byte("0123456"), 450000)
	other := dial(&rmq.AmqpConnOptions{MaxFrameSize: 512})
	defer other.Close(ctx)
	publish(queue, rmq.NewMessage(body))
	got := get(get(other.NewConsumer(ctx, queue, nil)).Receive(ctx))
	same("equal", bytes.Equal(got.Message().GetData(), body), true)
}

func moreMessagesThanCredit() {
	const count = 3000
	queue, results := classic(), make(chan error, count)
	publisher := get(connection.NewPublisher(ctx, &rmq.QueueAddress{Queue: queue}, nil))
	for i := 0; i < count; i++ {
		go func() { results <- errorOf(publisher.Publish(ctx, text("a"))) }()
	}
	for i := 0; i < count; i++ {
		must(next(results))
	}
	consumer := get(connection.NewConsumer(ctx, queue, &rmq.ConsumerOptions{InitialCredits: 40}))
	awaitReady(queue, count-40)
	must(consumer.Close(ctx))
	awaitReady(queue, count)
	expect(consume(queue), strings.Split(strings.Repeat("a", count), "")...)
}

func requeueAndDiscard() {
	dead, fanout := classic(), exchange(&rmq.FanOutExchangeSpecification{Name: unique()})
	bind(fanout, dead, "", nil)
	queue := declare(&rmq.QuorumQueueSpecification{Name: unique(), DeadLetterExchange: fanout})
	consumer, letters := consume(queue), consume(dead)
	publish(queue, text("a"))
	must(get(consumer.Receive(ctx)).Requeue(ctx))
	delivery := get(consumer.Receive(ctx))
	header := delivery.Message().Header
	same("header", []any{header.FirstAcquirer, header.DeliveryCount}, []any{false, uint32(0)})
	must(delivery.RequeueWithAnnotations(ctx, amqp.Annotations{"x-opt-step": "first"}))
	delivery = get(consumer.Receive(ctx))
	same("after a requeue", delivery.Message().Annotations["x-opt-step"], "first")
	must(delivery.DiscardWithAnnotations(ctx, amqp.Annotations{"x-opt-step": "second"}))
	same("after a discard", expect(letters, "a").Annotations["x-opt-step"], "second")
	publish(queue, text("b"))
	must(get(consumer.Receive(ctx)).Discard(ctx, &amqp.Error{Condition: "app:invalid", Description: "no address"}))
	got := expect(letters, "b").Annotations
	same("death", []any{got["x-first-death-reason"], got["x-last-death-queue"]}, []any{"rejected", queue})
}

func read(queue string, offset rmq.IOffsetSpecification, filter *rmq.StreamFilterOptions) *rmq.Consumer {
	return get(connection.NewConsumer(ctx, queue, &rmq.StreamConsumerOptions{Offset: offset, StreamFilterOptions: filter}))
}

func streamOffsets() {
	queue := stream()
	publish(queue, text("a"), text("b"), text("c"))
	expect(read(queue, &rmq.OffsetFirst{}, nil), "a", "b", "c")
	same("offset", expect(read(queue, &rmq.OffsetValue{Offset: 1}, nil), "b").Annotations["x-stream-offset"], int64(1))
	expect(read(queue, &rmq.OffsetLast{}, nil), "c")
	consumer := read(queue, &rmq.OffsetNext{}, nil)
	publish(queue, text("d"))
	expect(consumer, "d")
}

func streamFilters() {
	queue := stream()
	publish(queue, text("none"))
	for size, colour := range []string{"red", "green", "grey"} {
		message := rmq.NewMessageWithFilter([]byte(colour), colour)
		message.Properties = &amqp.MessageProperties{Subject: pointer(colour), MessageID: uint64(size)}
		message.ApplicationProperties = map[string]any{"size": size, "colour": colour}
		publish(queue, message)
	}
	for _, one := range []struct {
		filter rmq.StreamFilterOptions
		bodies string
	}{
		{rmq.StreamFilterOptions{Values: []string{"red", "grey"}}, "red grey"},
		{rmq.StreamFilterOptions{Values: []string{"green"}, MatchUnfiltered: true}, "none green"},
		{rmq.StreamFilterOptions{ApplicationProperties: map[string]any{"size": 2, "colour": "&s:y"}}, "grey"},
		{rmq.StreamFilterOptions{Properties: &amqp.MessageProperties{Subject: pointer("&p:gr")}}, "green grey"},
		{rmq.StreamFilterOptions{Properties: &amqp.MessageProperties{MessageID: uint64(1)}}, "green"},
		{rmq.StreamFilterOptions{SQL: "properties.subject LIKE '%re_' AND size % 2 = 0"}, "red grey"},
	} {
		expect(read(queue, &rmq.OffsetFirst{}, pointer(one.filter)), strings.Fields(one.bodies)...)
	}
}

func requests() {
	queue := classic()
	// The requester drops a reply that arrives before its Publish() has returned.
	published := make(chan bool, 1)
	var responder rmq.Responder
	responder = get(connection.NewResponder(ctx, rmq.ResponderOptions{RequestQueue: queue,
		Handler: func(_ context.Context, request *amqp.Message) (*amqp.Message, error) {
			<-published
			// Anywhere else, this drain would race with the credit that the responder grants itself.
			responder.Pause()
			return rmq.NewMessage(bytes.ToUpper(request.GetData())), responder.Unpause()
		}}))
	for _, direct := range []bool{false, true} {
		requester := get(connection.NewRequester(ctx, &rmq.RequesterOptions{RequestQueueName: queue, DirectReplyTo: direct}))
		same("direct", strings.Contains(get(requester.GetReplyQueue()), "amq.rabbitmq.reply-to"), direct)
		reply := get(requester.Publish(ctx, requester.Message([]byte("a"))))
		published <- true
		same("reply", string(next(reply).GetData()), "A")
		must(requester.Close(ctx))
	}
	must(responder.Close(ctx))
}

// The client connects through a relay, which then breaks the connection.
func recovery() {
	listener, sockets := get(net.Listen("tcp", "127.0.0.1:0")), make(chan net.Conn, 10)
	defer listener.Close()
	relay := func(to, from net.Conn) { io.Copy(to, from); to.Close() }
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			far := get(net.Dial("tcp", address))
			sockets <- near
			go relay(near, far)
			go relay(far, near)
		}
	}()
	other := get(rmq.Dial(ctx, "amqp://"+listener.Addr().String(), &rmq.AmqpConnOptions{
		RecoveryConfiguration: &rmq.RecoveryConfiguration{ActiveRecovery: true, MaxReconnectAttempts: 5,
			BackOffReconnectInterval: 1001 * time.Millisecond}}))
	defer other.Close(ctx)
	queue, changes := classic(), make(chan *rmq.StateChanged, 100)
	consumer := get(other.NewConsumer(ctx, queue, nil))
	publish(queue, text("a"))
	get(consumer.Receive(ctx))
	other.NotifyStatusChange(changes)
	next(sockets).Close()
	for open := false; !open; {
		_, open = next(changes).To.(*rmq.StateOpen)
	}
	same("first acquirer", expect(consumer, "a").Header.FirstAcquirer, false)
}

func attempt(check func()) (failure any) {
	defer func() { failure = recover() }()
	var cancel func()
	ctx, cancel = context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	connection = dial(nil)
	defer connection.Close(ctx)
	management, names = connection.Management(), nil
	check()
	for _, name := range names {
		must(management.DeleteQueue(ctx, name))
		must(management.DeleteExchange(ctx, name))
	}
	return nil
}

func main() {
	exit := 0
	for _, one := range []struct {
		name  string
		check func()
	}{
		{"logins", logins}, {"queue-types", queueTypes}, {"purge-and-delete", purgeAndDelete}, {"refusals", refusals},
		{"temporary-queues", temporaryQueues}, {"bindings", bindings}, {"headers", headersBehindAnExchange},
		{"address-in-the-message", addressInTheMessage}, {"deleted-queue", publisherOfADeletedQueue},
		{"every-section", everySection}, {"big-body", bigBodyInSmallFrames}, {"credit", moreMessagesThanCredit},
		{"requeue-and-discard", requeueAndDiscard}, {"stream-offsets", streamOffsets},
		{"stream-filters", streamFilters}, {"requests", requests}, {"recovery", recovery},
	} {
		if failure := attempt(one.check); failure != nil {
			exit = 1
			fmt.Printf("FAILED %s: %v\n", one.name, failure)
		} else {
			fmt.Println("ok", one.name)
		}
	}
	os.Exit(exit)
}
