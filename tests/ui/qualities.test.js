// What holds for every view.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import axe from 'axe-core';
import { letDie, numbered, openShop, pageTest, send } from './rig.js';

const LISTS = [
  'now',
  'queues',
  'route',
  'map',
  'exchanges',
  'clients',
  'mqtt',
  'policies',
  'shovels',
  'federation',
  'users',
  'vhosts',
  'definitions',
  'node',
];

async function inspect({ page }, title, colours) {
  assert.doesNotMatch(await page.locator('body').innerText(), /undefined|NaN|\[object|Try again/, title);
  assert.deepEqual(await page.locator('p.error:not(:empty), main img').allInnerTexts(), [], title);
  for (const width of [390, 820, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    const overflows = await page
      .locator('html, dialog')
      .evaluateAll((all) => all.some((one) => one.scrollWidth > one.clientWidth));
    assert.ok(!overflows, `${title} is wider than ${width} px`);
  }
  if (!colours) return;
  // The frame is the same in every view, so axe checks the whole document only once. It also skips the later rows of
  // long lists, which have the same markup as the first ones.
  const first = !(await page.evaluate('Boolean(window.axe)'));
  if (first) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(
    (scope) =>
      window.axe.run(
        {
          include: document.querySelector('dialog') ?? scope,
          exclude: [':is(tbody, .facts, .messages, article, .manual ul) > :nth-child(n + 13)'],
        },
        { resultTypes: ['violations'], preload: false },
      ),
    first ? 'html' : 'main',
  );
  assert.deepEqual(
    violations
      .filter((one) => ['serious', 'critical'].includes(one.impact))
      .map((one) => `${title}: ${one.id} ${one.nodes[0].html}`),
    [],
  );
}

// Each view with its form for adding, and each of its tabs. With colours, axe looks at them.
async function tour(it, label, places, colours) {
  await it.page.emulateMedia({ colorScheme: colours });
  for (const [view, params] of places) {
    await it.visit(view, params);
    const tabs = await it.page
      .locator('.tabs a:not([aria-current])')
      .evaluateAll((all) => all.map((a) => a.href.split('tab=')[1]));
    if (view === 'queue') await it.page.locator('.messages summary').first().click();
    if (params?.key) await it.sees('would reach');
    await inspect(it, `${label}-${view}`, colours);
    for (const add of colours ? await it.page.getByRole('button', { name: /^Add a/ }).all() : []) {
      await add.click();
      await it.sees('Cancel');
      await inspect(it, `${label}-${view}-add`, colours);
      await it.page.keyboard.press('Escape');
    }
    for (const tab of tabs) {
      await it.visit(view, { ...params, tab });
      await inspect(it, `${label}-${view}-${tab}`, colours);
    }
  }
}

async function allPlaces({ api }, { queue, exchange, key, user, vhost }) {
  const channel = (await api('GET', 'channels')).find((one) => one.consumer_count);
  return [
    ...LISTS.map((view) => [view, view === 'route' ? { exchange, key } : {}]),
    ['manual', { name: 'management-ui' }],
    ['queue', { vhost: '/', name: queue }],
    ['exchange', { vhost: '/', name: exchange }],
    ['client', { name: channel.connection_details.name }],
    ['channel', { name: channel.name }],
    ['user', { name: user }],
    ['vhost', { name: vhost }],
  ];
}

pageTest('every view of an empty broker fits three widths', (it) =>
  tour(
    it,
    'empty',
    LISTS.map((view) => [view]),
  ),
);

pageTest('every view of a broker at work is accessible', async (it) => {
  const shop = await openShop(it);
  await letDie(shop, 'eu', numbered(3));
  await shop.prefetch(5);
  await shop.consume('orders.us', () => {});
  await send(shop, 'orders', 'order.us.new', numbered(1500));
  await tour(
    it,
    'shop',
    await allPlaces(it, { queue: 'dead.orders', exchange: 'orders', key: 'order.eu.new', user: 'guest', vhost: '/' }),
    'light',
  );
});

pageTest('names of 255 bytes that look like markup stay text, and fit, in the dark too', async (it) => {
  const name = `<img src=x onerror=alert(1)>"'/?#%&+{n}$&`.padEnd(255, 'W');
  const part = encodeURIComponent(name);
  const shop = await it.client(name);
  await shop.assertExchange(name, 'direct');
  await shop.assertQueue(name, { deadLetterExchange: name });
  await shop.bindQueue(name, name, name);
  await shop.prefetch(1);
  await shop.consume(name, () => {}, { consumerTag: name });
  await send(shop, name, name, Array(30).fill(name), {
    headers: { [name]: name, 'x-death': [null, { queue: name, reason: name }] },
  });
  await it.api('PUT', `vhosts/${part}`, { description: name, tags: [name] });
  await it.api('PUT', `users/${part}`, { tags: [name] });
  await it.api('PUT', `policies/%2F/${part}`, { pattern: 'W', definition: { 'alternate-exchange': name } });
  await tour(
    it,
    'long',
    await allPlaces(it, { queue: name, exchange: name, key: name, user: name, vhost: name }),
    'dark',
  );
  assert.equal(await it.page.locator('h1').innerText(), name);
  assert.match((await fetch(it.url)).headers.get('content-security-policy'), /^default-src 'self'(; [a-z-]+ 'none')+$/);
});

pageTest('among 10,000 queues one is found by keyboard, and by opening groups of the map', async (it) => {
  const queues = Array.from({ length: 10_000 }, (_, n) => ({
    vhost: '/',
    name: `${['mail', 'orders', 'search', 'tenant'][n % 4]}.${n}`,
  }));
  await it.api('POST', 'definitions', {
    queues,
    bindings: queues.map(({ vhost, name }) => ({ vhost, source: 'amq.topic', destination: name, routing_key: name })),
  });
  await tour(it, 'many', [['now'], ['queues'], ['map']]);
  for (const box of [/^orders\.\*: 2,500 queues/, /^orders\.7\*/, /^orders\.77\*/])
    await it.page.getByRole('link', { name: box }).press('Enter');
  await it.type({ 'Find on the map': 'orders.7777' });
  await it.page.getByRole('link', { name: 'orders.7777: queue' }).click();
  await it.sees('The queue is empty, and no message arrived');
  await it.page.keyboard.type('/tenant.9999\n');
  await it.page.locator('h1:focus', { hasText: 'tenant.9999' }).waitFor();
  await it.visit('queues');
  const refresh = await it.page.waitForEvent('requestfinished');
  assert.ok((await refresh.sizes()).responseBodySize < 2000);
});

pageTest('the first view is light, a refresh is one request, and old figures say so', async (it) => {
  await it.sees('Nothing needs attention.');
  await it.page.locator('canvas').first().waitFor();
  const bytes = await it.page.evaluate(() =>
    performance.getEntries().reduce((sum, one) => sum + (one.transferSize ?? 0), 0),
  );
  assert.ok(bytes > 50_000 && bytes < 200_000, `${bytes} bytes`);
  const asked = new Set();
  it.page.on('request', (request) => request.url().includes('/api/') && asked.add(request.url()));
  await it.choose('Refresh interval', '2');
  await it.api('PUT', 'queues/%2F/q');
  await it.page.getByRole('link', { name: '1', exact: true }).waitFor();
  it.daemon.kill();
  await it.sees('The figures are out of date.');
  assert.equal(asked.size, 1);
});

test('every sentence that the broker names is in the file of texts', () => {
  const management = new URL('../../server/management/', import.meta.url);
  const read = (path) => readFileSync(new URL(path, management), 'utf8');
  const texts = JSON.parse(read('ui/web/findings/texts.json'));
  const keys = readdirSync(new URL('diagnosis', management)).flatMap(
    (file) => read(`diagnosis/${file}`).match(/(?<=")(why|attention)\.\w+(?=")/g) ?? [],
  );
  assert.ok(keys.length > 20);
  assert.deepEqual(
    keys.filter((key) => !texts[key]),
    [],
  );
});

pageTest('charts of clients have titles, and a phone shows the names of plugins unbroken', async (it) => {
  await it.client('titled');
  await it.visit('clients');
  await it.follow('titled');
  await it.sees('Network traffic');
  await it.visit('channel', { name: (await it.api('GET', 'channels'))[0].name });
  await it.sees('Message rates');

  await it.page.setViewportSize({ width: 390, height: 800 });
  await it.visit('node', { tab: 'about' });
  const broken = await it.page.getByText('rabbitmq_management').evaluate(({ firstChild: text }) =>
    [...text.data.matchAll(/\w+/g)].filter(({ 0: word, index }) => {
      const range = document.createRange();
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      return range.getClientRects().length > 1;
    }),
  );
  assert.deepEqual(broken, []);
});
