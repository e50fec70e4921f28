// MQTT and STOMP clients in their own terms.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import mqtt from 'mqtt';
import { eventually, pageTest } from './rig.js';

const MARKUP = '<img src=x onerror=alert(1)>"?%&{n}';
const config = {
  listeners: ['amqp', 'mqtt', 'stomp'].map((protocol) => ({ protocol, address: '127.0.0.1', port: 0 })),
};

const portOf = async ({ api }, protocol) =>
  (await api('GET', 'overview')).listeners.find((it) => it.protocol === protocol).port;

async function device(it, options) {
  const login = { username: 'guest', password: 'guest', reconnectPeriod: 0, keepalive: 600 };
  const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${await portOf(it, 'mqtt')}`, { ...login, ...options });
  return client.on('error', () => {});
}

async function showsAsText({ page, sees }, text) {
  await sees(text);
  assert.equal(await page.locator('main img, p.error:not(:empty)').count(), 0);
  assert.doesNotMatch(await page.locator('main').innerText(), /undefined|NaN|\[object|Channels/);
}

pageTest(
  'MQTT clients show their filters and wills, and STOMP clients their destinations',
  async (it) => {
    const away = await device(it, { clientId: 'meter', clean: false });
    await away.subscribeAsync('commands/meter/#', { qos: 2 });
    await away.endAsync();
    const lamp = await device(it, { clientId: MARKUP, will: { topic: `gone/${MARKUP}`, payload: '0', retain: true } });
    await lamp.subscribeAsync(`+/${MARKUP}`);

    await it.visit('mqtt');
    await showsAsText(it, `gone/${MARKUP}`);
    await it.follow(MARKUP);
    await showsAsText(it, `+/${MARKUP}`);
    await it.page.getByRole('link', { name: ' -> ' }).click();
    await it.sees('Max packet size');
    await showsAsText(it, `+/${MARKUP}`);

    await it.visit('mqtt');
    await it.choose('Sessions shown', 'Offline');
    await it.page.getByRole('link', { name: MARKUP }).waitFor({ state: 'detached' });
    await it.follow('meter');
    await it.follow('mqtt-subscription-meterqos1');
    await it.follow('MQTT session');
    await showsAsText(it, 'commands/meter/#');

    const socket = connect(await portOf(it, 'stomp'), '127.0.0.1').on('error', () => {});
    let answers = '';
    socket.on('data', (data) => (answers += data));
    socket.write('CONNECT\nlogin:guest\npasscode:guest\n\n\0');
    socket.write(`SUBSCRIBE\nid:${MARKUP}\ndestination:/topic/prices.*\nreceipt:1\n\n\0`);
    await eventually(() => answers.includes('RECEIPT'));
    await it.visit('client', { name: (await it.api('GET', 'connections?protocol=stomp'))[0].name });
    await showsAsText(it, '/topic/prices.*');
  },
  config,
);

pageTest(
  'the tree of retained topics opens level by level, and a long level in parts',
  async (it) => {
    const sensor = await device(it);
    for (let n = 100; n <= 200; n++) sensor.publish(`site/room-${n}/celsius`, `${n / 10} degrees`, { retain: true });
    await sensor.publishAsync(`${MARKUP}/`, `value ${MARKUP}`, { retain: true, qos: 1 });
    await it.visit('mqtt', { tab: 'retained' });
    const open = (name) => it.page.getByText(name, { exact: true }).click();
    await open(`${MARKUP}/`);
    await open('site/');
    await it.press('Show more');
    await open('room-200/');
    await it.sees('20 degrees');
    await showsAsText(it, `value ${MARKUP}`);
    await it.type({ 'Topic begins with': 'site/room-15' });
    await open('site/room-151/');
    await showsAsText(it, '15.1 degrees');
  },
  config,
);
