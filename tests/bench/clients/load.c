// Load by librabbitmq; measure.py has the arguments and the output.
#include <amqp.h>
#include <amqp_tcp_socket.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const long long kSecond = 1000000000;

static void require(int holds, const char* what) {
  if (holds) return;
  fprintf(stderr, "%s failed\n", what);
  exit(1);
}

static long long now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * kSecond + time.tv_nsec;
}

static void consume(amqp_connection_state_t client, amqp_bytes_t queue, int window, long stride) {
  amqp_basic_qos(client, 1, 0, window, 0);
  amqp_basic_consume(client, 1, queue, amqp_empty_bytes, 0, window == 0, 0, amqp_empty_table);
  for (;;) {
    amqp_envelope_t got;
    amqp_maybe_release_buffers(client);
    require(amqp_consume_message(client, &got, NULL, 0).reply_type == AMQP_RESPONSE_NORMAL,
            "consume");
    if (got.delivery_tag % stride == 0) {
      printf("%lld\n", now() - *(long long*)got.message.body.bytes);
      fflush(stdout);
    }
    if (window > 0) amqp_basic_ack(client, 1, got.delivery_tag, 0);
    amqp_destroy_envelope(&got);
  }
}

static uint64_t next_confirm(amqp_connection_state_t client) {
  amqp_method_t method;
  amqp_maybe_release_buffers(client);
  require(amqp_simple_wait_method(client, 1, AMQP_BASIC_ACK_METHOD, &method) == 0, "confirm");
  return ((amqp_basic_ack_t*)method.decoded)->delivery_tag;
}

static void publish(amqp_connection_state_t client, amqp_bytes_t queue, size_t size, int window,
                    long gap) {
  const amqp_bytes_t body = {size, calloc(size, 1)};
  require(body.bytes != NULL, "calloc");
  const amqp_basic_properties_t properties = {._flags = AMQP_BASIC_DELIVERY_MODE_FLAG,
                                              .delivery_mode = window > 0 ? 2 : 1};
  if (window > 0) amqp_confirm_select(client, 1);
  uint64_t sent = 0;
  uint64_t confirmed = 0;
  for (long long due = now();; due += gap, ++sent) {
    const struct timespec until = {due / kSecond, due % kSecond};
    if (gap > 0) clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    while (window > 0 && sent >= confirmed + window) confirmed = next_confirm(client);
    *(long long*)body.bytes = now();
    require(amqp_basic_publish(client, 1, amqp_empty_bytes, queue, 0, 0, &properties, body) == 0,
            "publish");
  }
}

int main(int argc, char** argv) {
  require(argc == 8, "reading the arguments");
  amqp_connection_state_t client = amqp_new_connection();
  require(amqp_socket_open(amqp_tcp_socket_new(client), argv[2], atoi(argv[3])) == 0, "connect");
  amqp_login(client, "/", 0, AMQP_DEFAULT_FRAME_SIZE, 0, AMQP_SASL_METHOD_PLAIN, "guest", "guest");
  require(amqp_channel_open(client, 1) != NULL, "login");
  const amqp_bytes_t queue = amqp_cstring_bytes(argv[4]);
  if (strcmp(argv[1], "consume") == 0) {
    consume(client, queue, atoi(argv[6]), atol(argv[7]));
  } else {
    publish(client, queue, atoi(argv[5]), atoi(argv[6]), atol(argv[7]));
  }
}
