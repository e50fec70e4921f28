// Load by amqplib; measure.py has the arguments and the output.
'use strict';

const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const amqp = require('amqplib');

const [role, host, port, queue] = process.argv.slice(2);
const [size, inFlight, pace] = process.argv.slice(6).map(Number);
const now = process.hrtime.bigint;

function stamped() {
  const body = Buffer.allocUnsafe(size).fill(0);
  body.writeBigInt64BE(now());
  return body;
}

async function consume(channel) {
  await channel.prefetch(inFlight);
  await channel.consume(queue, (message) => {
    if (message.fields.deliveryTag % pace === 0) console.log(String(now() - message.content.readBigInt64BE()));
    if (inFlight > 0) channel.ack(message);
  }, { noAck: inFlight === 0 });
}

async function publish(channel) {
  for (let due = now(); ; due += BigInt(pace)) {
    if (pace > 0 && due > now()) await sleep(1);
    if (!channel.sendToQueue(queue, stamped())) await once(channel, 'drain');
  }
}

function publishConfirmed(channel) {
  const next = (error) => {
    if (error) throw error;
    channel.sendToQueue(queue, stamped(), { persistent: true }, next);
  };
  for (let i = 0; i < inFlight; ++i) next();
}

amqp.connect(`amqp://${host}:${port}`, { noDelay: true }).then(async (connection) => {
  if (role === 'consume') return consume(await connection.createChannel());
  if (inFlight > 0) return publishConfirmed(await connection.createConfirmChannel());
  return publish(await connection.createChannel());
});
