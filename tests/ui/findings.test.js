// The overview: lost messages come first, each finding has a next step, and the axes of charts can be read.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, importFromUi, letDie, numbered, openShop, pageTest, send } from './rig.js';

const { timeAxis, valueAxis } = await importFromUi('findings/axes.js');

pageTest('lost messages come first, and each finding leads to its next step', async (it) => {
  const shop = await openShop(it);
  const worker = await it.client('mail-worker');
  await worker.prefetch(1);
  await worker.consume('orders.us', () => {});
  await shop.assertQueue('sms', { maxLength: 2 });
  await shop.assertQueue('held');
  await shop.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } });
  await it.api('PUT', 'queues/%2F/held/pause');
  await send(shop, 'orders', 'order.us.new', numbered(101));
  await send(shop, '', 'sms', numbered(5));
  await send(shop, '', 'log', numbered(7));
  await send(shop, 'orders', '<b>order</b>.asia', numbered(2));
  await letDie(shop, 'eu', numbered(1));
  await eventually(async () => (await it.api('GET', 'overview')).queue_totals.messages_ready === 110);

  await it.visit('now');
  const rows = it.page.locator('.finding-list > li');
  const step = (subject, name) => rows.filter({ hasText: subject }).locator('.next-steps').getByText(name).click();
  const textsOf = (selector) => rows.locator(selector).allInnerTexts();
  assert.deepEqual(await textsOf('.subject a'), ['sms', 'orders', 'orders.us', 'dead.orders', 'held']);
  assert.deepEqual(await textsOf('.badge.loss'), ['message loss', 'message loss']);
  assert.match(await it.page.locator('.stats').innerText(), /Ready\s+103\s+Unacked\s+1\s+In streams\s+7\s/);
  assert.match(await rows.nth(1).innerText(), /<b>order<\/b>\.asia\s+from shop/);

  await step('held', 'Resume');
  await eventually(async () => (await it.api('GET', 'queues/%2F/held')).state === 'running');
  await step('dead.orders', 'Redrive');
  await it.press('Redrive 1 message');
  await eventually(async () => (await it.depth('orders.eu')) === 1);
  await step('orders.us', 'Open consumer');
  await it.page.locator('h1', { hasText: 'mail-worker' }).waitFor();
  await it.page.goBack();
  await step('no binding matched', 'Test route');
  assert.equal(await it.page.getByLabel('Routing key').inputValue(), '<b>order</b>.asia');

  // This exchange has no history, because it has never had a message.
  await it.visit('exchange', { vhost: '/', name: 'amq.topic' });
  const times = it.page.locator('.dygraph-axis-label-x');
  await times.first().waitFor();
  for (const label of await times.allInnerTexts()) assert.match(label, /^\d\d:\d\d(:\d\d)?$/);
});

pageTest(
  'a loss links to its discarded messages, which can be searched, restored and routed again',
  async (it) => {
    const shop = await openShop(it);
    await shop.assertQueue('sms', { maxLength: 2 });
    await send(shop, '', 'sms', numbered(5));
    await send(shop, 'orders', 'order.asia.new', numbered(2));
    await shop.purgeQueue('sms');
    await eventually(async () => (await it.depth('leveret.discarded')) === 7);

    await it.visit('now');
    await it.page.locator('.finding-list > li', { hasText: 'sms' }).getByText('Show messages').click();
    const shows = (count) => eventually(async () => (await it.page.locator('.messages > li').count()) === count);
    await shows(3);
    await it.type({ Rule: 'body.order = 1' });
    await it.page.keyboard.press('Enter');
    await shows(1);
    await it.press('Restore');
    await it.press('Restore 1 message');
    await it.sees('Restored 1; 6 left.');
    assert.equal(String((await shop.get('sms')).content), '{"order":1}');

    await shop.bindQueue('orders.eu', 'orders', 'order.asia.#');
    await it.type({ Rule: '' });
    await it.press('2 unroutable at exchange orders');
    await shows(2);
    await it.press('Route again');
    await it.press('Route 2 messages');
    await it.sees('Routed 2; 4 left.');
    assert.equal(await it.depth('orders.eu'), 2);
  },
  { discarded: { max_bytes: '16MiB' } },
);

test('a value axis covers its curves with distinct labels', () => {
  const rounded = (n) => String(Math.round(n * 10) / 10);
  for (let highest = 0; highest < 1e13; highest = highest * 1.37 + 0.01) {
    const ticks = valueAxis(highest, rounded);
    assert.ok(ticks.at(-1).v >= highest && ticks.at(-1).v <= Math.max(3, highest * 2.5), String(highest));
    assert.equal(new Set(ticks.map((it) => it.label)).size, ticks.length);
  }
});

test('the labels of a time axis keep apart from each other and from the edges', () => {
  const now = Date.UTC(2026, 2, 3, 4, 5, 6);
  for (const span of [30e3, 60e3, 600e3, 3600e3, 86400e3]) {
    for (const pixels of [260, 540, 1200]) {
      const places = timeAxis(now - span, now, pixels).map(({ v }) => ((v - now + span) / span) * pixels);
      assert.ok(places.length > 0 && places[0] >= 27 && places.at(-1) <= pixels - 27);
      assert.ok(places.slice(1).every((place, i) => place - places[i] >= 69));
    }
  }
});
