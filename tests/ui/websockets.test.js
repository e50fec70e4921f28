// Stock clients in a browser: the tutorial from a sensor to a page, and MQTT.js beside stomp.js.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { load } from 'js-yaml';
import { eventually, pageTest } from './rig.js';

const read = (path) => readFileSync(new URL(path, import.meta.url), 'utf8');
const tutorial = read('../../docs/sensor-to-browser.md');
const blocks = (kind) =>
  [...tutorial.matchAll(/^```(\w+)\n(.*?)^```/gms)].filter((it) => it[1] === kind).map((it) => it[2]);
const config = load(blocks('yaml')[0]);
config.listeners = [...config.listeners, { protocol: 'mqtt', websocket: true }].map((it) => ({ ...it, port: 0 }));

// Serves the tutorial's page on a port of its own, as the reader's web server does.
async function openTutorialPage(browser, stompPort) {
  const files = {
    '/': blocks('html')[0].replace(':15674/', `:${stompPort}/`),
    '/node_modules/@stomp/stompjs/bundles/stomp.umd.js': read('node_modules/@stomp/stompjs/bundles/stomp.umd.js'),
    '/mqtt.js': read('node_modules/mqtt/dist/mqtt.min.js'),
  };
  const site = createServer((request, response) => response.end(files[request.url] ?? ''));
  await once(site.listen(0, '127.0.0.1').unref(), 'listening');
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${site.address().port}/`);
  return page;
}

// Runs in the page. Bytes that are not UTF-8 go from MQTT.js to stomp.js, and a text comes back.
async function exchangeMessages(ports) {
  const { mqtt, StompJs } = globalThis;
  const device = await mqtt.connectAsync(`ws://127.0.0.1:${ports['http/web-mqtt']}/ws`, {
    username: 'guest',
    password: 'guest',
    protocolVersion: 5,
  });
  await device.subscribeAsync('answers/#', { qos: 1 });
  const answer = new Promise((resolve) => device.on('message', (topic, body) => resolve([topic, body.toString()])));
  const stomp = new StompJs.Client({
    brokerURL: `ws://127.0.0.1:${ports['http/web-stomp']}/ws`,
    connectHeaders: { login: 'guest', passcode: 'guest', host: '/' },
  });
  await new Promise((resolve) => {
    stomp.onConnect = resolve;
    stomp.activate();
  });
  const reply = (message) => stomp.publish({ destination: '/topic/answers.one', body: `${message.binaryBody} °` });
  await new Promise((resolve) => {
    stomp.watchForReceipt('subscribed', resolve);
    stomp.subscribe('/topic/questions.*', reply, { receipt: 'subscribed' });
  });
  await device.publishAsync('questions/one', Uint8Array.of(255, 0, 1), { qos: 2 });
  return answer;
}

pageTest(
  'the tutorial shows alarms in a page, where MQTT.js and stomp.js also reach each other',
  async ({ api, depth, page: ui }) => {
    const ports = Object.fromEntries((await api('GET', 'overview')).listeners.map((it) => [it.protocol, it.port]));
    const [before, after] = blocks('sh').filter((it) => it.startsWith('mosquitto_pub'));
    const publish = (lines) => execFileSync('sh', ['-ec', lines.replaceAll('-p 1883', `-p ${ports.mqtt}`)]);
    publish(before);
    await eventually(async () => (await depth('alarms')) === 1);
    const page = await openTutorialPage(ui.context().browser(), ports['http/web-stomp']);
    const shows = (text) => eventually(async () => (await page.locator('ul').innerText()).trim() === text.trim());
    await shows(blocks('text')[0]);
    publish(after);
    await shows(blocks('text')[1]);
    await eventually(async () => (await depth('alarms')) === 0);

    await page.addScriptTag({ url: '/mqtt.js' });
    assert.deepEqual(await page.evaluate(exchangeMessages, ports), ['answers/one', '255,0,1 °']);
    const protocols = (await api('GET', 'connections')).map((it) => it.protocol).filter((it) => it.startsWith('Web'));
    assert.deepEqual(protocols.sort(), ['Web MQTT 5-0', 'Web STOMP 1.2', 'Web STOMP 1.2']);
    await page.close();
  },
  config,
);
