// Starts a broker with `leveretctl demo`, and takes the screenshots of the README and the manual.
//
//   node tests/ui/screenshots.js                 writes docs/images/*.png
//   node tests/ui/screenshots.js --all FOLDER    writes every page to FOLDER: desktop and phone, light and dark
//
// --only REGEX selects pictures by name. --warm-up SECONDS is how long the demo runs before the first picture.
// LEVERET_BINARY names the broker. leveretctl must be in the same directory.
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startDemo } from './demo.js';
import { DOCS, launchBrowser, openPage, personAt, startDaemon } from './harness.js';

const { values: options } = parseArgs({
  options: {
    all: { type: 'string' },
    only: { type: 'string', default: '' },
    // The charts need a minute of history, and some findings appear only after a minute.
    'warm-up': { type: 'string', default: '75' },
  },
});
const vhost = 'demo';
const SIZES = { desktop: { width: 1440, height: 900 }, phone: { width: 390, height: 844 } };
const IN_MANUAL = ['overview', 'queues', 'dead-letters', 'map', 'rules', 'policy-preview'];

const openForm = (name) => (person) => person.press(name);
const withTabs = (name, view, params, tabs) => tabs.map((tab) => [`${name}-${tab}`, view, { ...params, tab }]);

async function previewPolicy(person) {
  await person.press('Add a policy');
  await person.type({ Name: 'short-backlog', Pattern: '^(invoices|search)', Priority: '5', 'Max length': '20' });
  await person.sees('will be dropped');
}

// Each picture has a name, a view, its parameters, and optionally what to do there.
async function listPictures({ api }) {
  const channel = (await api('GET', 'channels')).find((one) => one.consumer_count && one.messages_unacknowledged);
  const queue = (name) => ({ vhost, name });
  const openMessage = (person, page) => page.locator('.messages summary').first().click();
  return [
    ['overview', 'now'],
    ['map', 'map'],
    ['queues', 'queues'],
    ['queue-form', 'queues', {}, openForm('Add a queue')],
    ['dead-letters', 'queue', queue('payments.dead'), (person) => person.sees('Dead letters:')],
    ['message', 'queue', queue('payments.dead'), openMessage],
    ['stream', 'queue', queue('orders.history')],
    ['retries', 'queue', { ...queue('email.send'), tab: 'settings' }],
    ['selectors', 'queue', { ...queue('shipping.labels'), tab: 'clients' }],
    ...withTabs('queue', 'queue', queue('invoices.pdf'), ['held', 'bindings', 'publish']),
    ['exchanges', 'exchanges'],
    ['exchange-form', 'exchanges', {}, openForm('Add an exchange')],
    ...withTabs('exchange', 'exchange', { vhost, name: 'inventory' }, ['bindings', 'settings']),
    ['rules', 'exchange', { vhost, name: 'risk' }],
    ['rule-form', 'exchange', { vhost, name: 'risk' }, openForm('Add a rule')],
    ['route', 'route', { vhost, exchange: 'orders', key: 'order.paid.web' }, (person) => person.sees('would reach')],
    ...withTabs('clients', 'clients', {}, ['connections', 'channels', 'consumers']),
    ['client', 'client', { name: channel.connection_details.name }],
    ['channel', 'channel', { name: channel.name }],
    ['policies', 'policies'],
    ['policy-preview', 'policies', {}, previewPolicy],
    ['shovels', 'shovels'],
    ['shovel-form', 'shovels', {}, openForm('Add a shovel')],
    ['federation', 'federation'],
    ['upstream-form', 'federation', {}, openForm('Add an upstream')],
    ['users', 'users'],
    ['user', 'user', { name: 'guest' }],
    ['vhosts', 'vhosts'],
    ['vhost', 'vhost', { name: vhost }],
    ['definitions', 'definitions'],
    ...withTabs('node', 'node', {}, ['resources', 'about', 'cluster', 'gathers', 'configuration', 'log', 'api']),
    ['manual', 'manual', { name: 'queues-and-policies' }],
  ].filter(([name]) => (options.all || IN_MANUAL.includes(name)) && new RegExp(options.only).test(name));
}

async function takePictures(broker, page) {
  const folder = options.all ?? `${DOCS}/images`;
  mkdirSync(folder, { recursive: true });
  const person = personAt(page, broker.url);
  await page.goto(`${broker.url}/#/vhosts`);
  for (const size of options.all ? Object.keys(SIZES) : ['desktop']) {
    await page.setViewportSize(SIZES[size]);
    for (const [name, view, params, prepare] of await listPictures(broker)) {
      await person.visit(view, { in: vhost, range: 60, ...params });
      await prepare?.(person, page);
      await page.mouse.move(0, 0);
      // Charts and message lists are drawn shortly after the view.
      await sleep(500);
      for (const colorScheme of options.all ? ['light', 'dark'] : ['light']) {
        await page.emulateMedia({ colorScheme });
        const path = options.all ? `${folder}/${name}-${size}-${colorScheme}.png` : `${folder}/${name}.png`;
        await page.screenshot({ path });
        console.log(path);
      }
    }
  }
}

const cleanUps = [];
try {
  const broker = await startDaemon({ after: (stop) => cleanUps.push(stop) }, {});
  cleanUps.push(await startDemo(broker));
  await broker.api('PUT', 'cluster-name', { name: 'shop' });
  await sleep(Number(options['warm-up']) * 1000);
  const browser = await launchBrowser();
  cleanUps.push(() => browser.close());
  await takePictures(broker, await openPage(browser, broker.url));
} finally {
  for (const cleanUp of cleanUps.reverse())
    await cleanUp().catch((error) => {
      console.error(error);
      process.exitCode = 1;
    });
}
