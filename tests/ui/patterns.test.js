// Consumer patterns, dead-letter summaries, forms that fit their object, and the manual.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { DOCS, manualPages } from './harness.js';
import { eventually, letDie, numbered, openShop, pageTest, send } from './rig.js';

const tile = ({ page }, name, value) =>
  page.locator('.tiles > div', { hasText: name }).getByText(value, { exact: true }).waitFor();
const shownKeys = ({ page }) => page.locator('dialog .field:not([hidden]) .caption code').allTextContents();

pageTest('a queue shows its selectors, groups and retries, and can be paused and resumed', async (it) => {
  const shop = await it.client('shop');
  await shop.assertQueue('jobs', {
    arguments: { 'x-group-by': 'body.order', 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': 3_600_000 },
  });
  const received = [];
  const work = (message) => (received.push(String(message.content)) === 1 ? shop.reject(message) : shop.ack(message));
  await shop.consume('jobs', work, { arguments: { 'x-rule': 'body.order = 0 OR body.urgent' } });
  await send(shop, '', 'jobs', numbered(1));
  await eventually(async () => (await it.api('GET', 'queues/%2F/jobs')).messages_delayed === 1);
  await it.visit('queue', { vhost: '/', name: 'jobs', tab: 'clients' });
  await tile(it, 'Waiting for retry', '1');
  await tile(it, 'Active groups', '1');
  await it.sees('body.order = 0 OR body.urgent');
  assert.deepEqual(await it.page.locator('.heading .badge').allInnerTexts(), ['classic', 'durable', 'retry', 'groups']);
  await it.follow('Groups');
  await it.page.getByRole('row', { name: /^0 1 0 / }).waitFor();
  await it.type({ 'Filter by key': 'other' });
  await it.press('Reload');
  await it.sees('There are no such groups.');

  await it.press('Pause delivery');
  await it.sees('a long pause can drop messages');
  await it.press('Pause delivery');
  await it.sees('Paused delivery from jobs.');
  await send(shop, '', 'jobs', ['{"urgent":true}']);
  assert.equal((await it.api('GET', 'queues/%2F/jobs')).messages_ready, 2);
  await it.press('Resume delivery');
  await eventually(() => received.length === 2);

  await shop.assertQueue('replies');
  await shop.assertQueue('quotes');
  await send(shop, '', 'quotes', ['?'], {
    replyTo: 'replies',
    headers: { 'x-gather': 'all', 'x-gather-timeout': 6e5 },
  });
  await it.visit('node', { tab: 'gathers' });
  await tile(it, 'Open gathers', '1');
});

pageTest('dead letters are counted by cause, are visible without scrolling, and one cause is replayed', async (it) => {
  const shop = await openShop(it);
  await letDie(shop, 'eu', numbered(25));
  await eventually(async () => (await it.depth('dead.orders')) === 25);
  await send(shop, 'orders', 'order.us.new', numbered(2), {
    expiration: 0,
    timestamp: 1e9,
    persistent: true,
    headers: { 'x-opt-reason': 'out of stock' },
  });
  await eventually(async () => (await it.depth('dead.orders')) === 27);
  await it.visit('queue', { vhost: '/', name: 'dead.orders' });
  const sixth = await it.page.locator('.messages > li').nth(5).boundingBox();
  assert.ok(sixth.y + sixth.height < 900);
  assert.deepEqual(await it.page.locator('.dead-letters button').allInnerTexts(), [
    '25 rejected in orders.eu',
    '2 expired in orders.us',
  ]);
  await it.press('2 expired in orders.us');
  await it.sees('All matching messages');
  await it.page.locator('.messages summary', { hasText: 'out of stock' }).first().click();
  await it.sees(/Sep \d+, 2001/);
  await it.sees('2 (persistent)');
  assert.equal(await it.page.locator('.messages [open] pre .json-key').innerText(), '"order"');
  await it.press('Redrive to original queue');
  await it.press('Redrive 2 messages');
  await it.sees('Returned 2; 25 left.');
  await it.press('0 expired in orders.us');
  await it.sees('All messages');
});

pageTest('forms show only the keys that apply, and editing a policy keeps its other keys', async (it) => {
  await it.visit('queues');
  await it.press('Add a queue');
  assert.ok((await shownKeys(it)).includes('x-group-by'));
  await it.type({ Name: 'events', 'Max length': '5', 'Other arguments, as JSON': '"x-max-lenght": 9' });
  await it.sees('x-max-lenght is not a known argument and has no effect. Did you mean x-max-length?');
  await it.type({ 'Other arguments, as JSON': '"x-max-length": 9' });
  await it.press('Add');
  await it.sees('x-max-length is also set in a field above.');
  await it.type({ 'Other arguments, as JSON': '' });
  await it.choose('Type', 'stream');
  assert.ok(!(await shownKeys(it)).includes('x-max-length'));
  await it.press('Add');
  await it.sees('Added events.');
  assert.deepEqual((await it.api('GET', 'queues/%2F/events')).arguments, { 'x-queue-type': 'stream' });
  await it.page.locator('header a[href*="name=streams"]').waitFor();

  await it.visit('exchanges');
  await it.press('Add an exchange');
  await it.sees('Alternate exchange');
  await it.choose('Type', 'x-message-deduplication');
  await it.type({ Name: 'once', 'Cache size': '100', 'Cache TTL': '1m' });
  await it.press('Add');
  await it.sees('Added once.');
  assert.deepEqual((await it.api('GET', 'exchanges/%2F/once')).arguments, {
    'x-cache-size': 100,
    'x-cache-ttl': 60_000,
  });

  const definition = { 'alternate-exchange': 'x', 'dead-letter-exchange': '', paused: false, 'ha-mode': 'all' };
  await it.api('PUT', 'policies/%2F/old', { pattern: '^none$', 'apply-to': 'queues', definition });
  await it.visit('policies');
  await it.press('Add a policy');
  assert.ok(!(await shownKeys(it)).includes('alternate-exchange'));
  // The form offers every key that the manual lists as having an effect.
  await it.choose('Apply to', 'all');
  const [table] = readFileSync(`${DOCS}/queues-and-policies.md`, 'utf8').match(/(?<=### Policy keys[^|]*)(\|.*\n)+/);
  const documented = table.match(/^\|[^|]*/gm).flatMap((cell) => cell.match(/(?<=`)[a-z-]+(?=`)/g) ?? []);
  assert.deepEqual((await shownKeys(it)).sort(), ['apply-to', 'merge', ...documented].sort());
  await it.press('Cancel');
  await it.press('Edit');
  await it.type({ 'Max length': '7' });
  await it.press('Save');
  await it.sees('Saved old.');
  assert.deepEqual((await it.api('GET', 'policies/%2F/old')).definition, { ...definition, 'max-length': 7 });

  await it.page.getByRole('row', { name: 'max-length 7' }).getByRole('button', { name: 'Edit' }).click();
  await it.api('PUT', 'policies/%2F/old', { pattern: '^none$', definition: { 'max-length': 8 } });
  await it.press('Save');
  await it.sees('somebody changed the policy old after you opened this form');
  assert.deepEqual((await it.api('GET', 'policies/%2F/old')).definition, { 'max-length': 8 });
});

pageTest('Help opens the manual at the right heading, and every page of the manual is rendered', async (it) => {
  await it.visit('policies');
  await it.page.getByRole('link', { name: 'Help' }).click();
  await it.page.locator('h2:focus', { hasText: /^Policies$/ }).waitFor();
  await it.follow('Streams');
  await it.page.locator('h1', { hasText: 'Streams' }).waitFor();

  // The pages are not attached to the document, which saves their layout.
  const pages = await it.page.evaluate(async (names) => {
    const [{ renderMarkdown }, { h }] = await Promise.all([import('/manual/markdown.js'), import('/core/dom.js')]);
    const render = async (name) => {
      const page = h(
        'div',
        {},
        renderMarkdown(await (await fetch(`manual/${name}.md`)).text(), () => '#'),
      );
      const anchors = [...page.querySelectorAll('[data-anchor]')].map((one) => `${name}#${one.dataset.anchor}`);
      for (const code of page.querySelectorAll('code, pre')) code.replaceWith('code');
      const blocks = [...page.querySelectorAll('p, td')].map((one) => one.textContent);
      return { name, anchors, leftOver: blocks.filter((text) => /`|\]\(|\*\*|^[|#]/.test(text)) };
    };
    return Promise.all(names.map(render));
  }, manualPages());
  assert.deepEqual(
    pages.flatMap((one) => one.leftOver.map((text) => `${one.name}: ${text}`)),
    [],
  );
  const menu = readFileSync(`${DOCS}/../server/management/ui/web/frame/menu.js`, 'utf8');
  const targets = menu.match(/const MANUAL_PAGES = \{[^}]*/)[0].match(/(?<=: ')[^']+/g);
  const places = pages.flatMap((one) => [one.name, ...one.anchors]);
  assert.deepEqual(
    targets.filter((target) => !places.includes(target)),
    [],
  );
});

pageTest('an exchange shows its live messages with their queues, and a vhost can be traced', async (it) => {
  const shop = await it.client('shop');
  await shop.assertQueue('orders');
  await shop.bindQueue('orders', 'amq.topic', 'order.created');
  await it.visit('exchange', { vhost: '/', name: 'amq.topic', tab: 'live' });
  await it.type({ Rule: 'body.total >' });
  await it.press('Start');
  await it.sees('invalid rule: column 13');
  await it.type({ Rule: 'body.total > 100' });
  await it.press('Start');
  await it.sees('Watching.');
  await send(shop, 'amq.topic', 'order.created', ['{"total":5}', '{"total":120}']);
  await send(shop, 'amq.topic', '<img src=x>', ['{"total":310}']);
  await it.sees('no queue');
  assert.deepEqual(await it.page.locator('.tail summary > b').allInnerTexts(), ['<img src=x>', 'order.created']);
  const closed = it.page.waitForResponse((response) => response.request().method() === 'DELETE');
  await it.follow('orders');
  assert.equal((await closed).status(), 204);
  assert.equal(await it.depth('orders'), 2);

  await it.visit('vhost', { name: '/' });
  await it.press('Turn tracing on');
  await it.sees('lowers the throughput');
  await it.press('Turn tracing on');
  await it.sees('Turn tracing off');
  assert.equal((await it.api('GET', 'vhosts/%2F')).tracing, true);
});
