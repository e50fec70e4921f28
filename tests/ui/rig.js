// A daemon of its own for each test, a client of it, and a browser that has logged in.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import amqp from 'amqplib';
import { chromium } from 'playwright-core';

export const BINARY =
  process.env.LEVERET_BINARY ?? fileURLToPath(new URL('../../build/release/server/leveret', import.meta.url));
const executablePath =
  process.env.CHROMIUM ??
  process.env.PATH.split(':')
    .map((it) => `${it}/chromium`)
    .find(existsSync);
const browser = await chromium.launch({
  executablePath,
  args: ['--disable-gpu', '--disable-quic', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
});
after(() => browser.close());

export async function eventually(condition) {
  for (const limit = Date.now() + 60_000; !(await condition()); await sleep(20))
    assert.ok(Date.now() < limit, String(condition));
}

async function startDaemon(context, config) {
  const folder = mkdtempSync(`${tmpdir()}/leveret-page.`);
  writeFileSync(`${folder}/leveret.yaml`, JSON.stringify({ auth: { password_hashing: 'sha256' }, ...config }));
  const daemon = spawn(
    BINARY,
    [
      '--bind=127.0.0.1',
      '--port=0',
      '--management-port=0',
      '--metrics-port=0',
      `--config=${folder}/leveret.yaml`,
      `--data-dir=${folder}/data`,
    ],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  const ended = once(daemon, 'exit');
  context.after(async () => {
    daemon.kill();
    const [code] = await ended;
    rmSync(folder, { recursive: true });
    assert.equal(code, 0);
  });
  let log = '';
  daemon.stdout.on('data', (text) => (log += text));
  await eventually(() => log.includes('startup complete'));
  const url = log.match(/API on (\S+)/)[1];
  const api = async (method, path, body) => {
    const response = await fetch(`${url}/api/${path}`, {
      method,
      body: JSON.stringify(body),
      headers: { authorization: `Basic ${btoa('guest:guest')}` },
    });
    const text = await response.text();
    assert.ok(response.ok, text);
    return text && JSON.parse(text);
  };
  const client = async (name, login = 'guest:guest') => {
    const connection = await amqp.connect(`amqp://${login}@${log.match(/listening on (\S+)/)[1]}`, {
      clientProperties: { connection_name: name },
    });
    return connection.on('error', () => {}).createConfirmChannel();
  };
  return { daemon, url, api, client, depth: async (queue) => (await api('GET', `queues/%2F/${queue}`)).messages };
}

// What a person does: by the words on the screen, in the dialog that is on top.
function personAt(page, url) {
  const top = page.locator('body, dialog[open]').last();
  const type = async (values) => {
    for (const [label, value] of Object.entries(values)) await top.getByLabel(label, { exact: true }).fill(value);
  };
  const press = (name) => top.getByRole('button', { name, exact: true }).first().click();
  return {
    type,
    press,
    choose: (label, option) => top.getByLabel(label, { exact: true }).selectOption(option),
    follow: (name) => page.locator('main').getByRole('link', { name, exact: true }).first().click(),
    sees: (text) => top.getByText(text).filter({ visible: true }).first().waitFor(),
    async logIn(User, Password) {
      await type({ User, Password });
      await press('Log in');
    },
    async visit(view, params = {}) {
      await page.locator('main[aria-busy=false]').evaluate((main) => main.removeAttribute('aria-busy'));
      const address = `${url}/#/${view}?${new URLSearchParams(params)}`;
      await (page.url() === address ? page.reload() : page.goto(address));
      await page.locator('main[aria-busy=false]').waitFor();
    },
  };
}

// It also fails for an error in a script, a breach of the content policy, and a request to another host.
export function pageTest(title, work, config = {}) {
  test(title, async (context) => {
    const broker = await startDaemon(context, config);
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ignoreHTTPSErrors: true });
    page.setDefaultTimeout(Number(process.env.PATIENCE_MS ?? 60_000));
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
      await person.logIn('guest', 'guest');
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
