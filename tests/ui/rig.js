// A daemon of its own for each test, a client of it, and a browser that has logged in.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launchBrowser, openPage, personAt, startDaemon } from './harness.js';

export { BINARY, LOOPS_OPTION, eventually, importFromUi } from './harness.js';

const browser = await launchBrowser();
after(() => browser.close());

// It also fails for an error in a script, a breach of the content policy, and a request to another host.
export function pageTest(title, work, config = {}, options = []) {
  test(title, async (context) => {
    const broker = await startDaemon(context, config, options);
    const page = await openPage(browser, broker.url);
    const problems = [];
    page.on('pageerror', (error) => problems.push(error.stack));
    page.on(
      'console',
      (line) => line.type() === 'error' && !line.text().startsWith('Failed to load') && problems.push(line.text()),
    );
    page.on(
      'request',
      (request) => request.url().includes(broker.url) || request.isNavigationRequest() || problems.push(request.url()),
    );
    try {
      const person = personAt(page, broker.url);
      await page.goto(broker.url);
      await work({ ...broker, ...person, page });
    } catch (error) {
      problems.push(error.stack, (await page.locator('body').innerText()).replace(/\s+/g, ' ').slice(-1500));
    }
    await page.close();
    assert.ok(!problems.length, [...new Set(problems)].join('\n'));
  });
}

export async function send(channel, exchange, key, bodies, options) {
  for (const body of bodies) channel.publish(exchange, key, Buffer.from(body), options);
  await channel.waitForConfirms();
}

export const numbered = (count) => Array.from({ length: count }, (_, n) => `{"order":${n}}`);

// A configuration whose policy limits the length of the queue "jobs".
export const limitedJobs = (length) => ({
  queues: ['jobs'],
  policies: [{ name: 'limits', pattern: '^jobs$', 'apply-to': 'queues', definition: { 'max-length': length } }],
});

// Orders by region, with a way for those that nobody wants and for those that die.
export async function openShop({ client, api }) {
  const shop = await client('shop');
  await shop.assertExchange('orders', 'topic');
  await shop.assertExchange('dead', 'fanout');
  await shop.assertQueue('dead.orders');
  await shop.bindQueue('dead.orders', 'dead', '');
  for (const region of ['eu', 'us']) {
    await shop.assertQueue(`orders.${region}`);
    await shop.bindQueue(`orders.${region}`, 'orders', `order.${region}.#`);
  }
  await api('PUT', 'policies/%2F/orders-dead', {
    pattern: '^orders\\.',
    priority: 5,
    definition: { 'dead-letter-exchange': 'dead' },
  });
  return shop;
}

export async function letDie(channel, region, bodies) {
  await send(channel, 'orders', `order.${region}.new`, bodies);
  for (let left = bodies.length; left > 0; left--) channel.reject(await channel.get(`orders.${region}`), false);
}
