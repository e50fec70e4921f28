apiVersion: v2
name: leveret
description: A message broker for AMQP 0-9-1, AMQP 1.0, MQTT and STOMP
version: 0.2.0
