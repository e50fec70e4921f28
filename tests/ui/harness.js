// Starts brokers and browsers, for the tests and for screenshots.js.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import amqp from 'amqplib';
import { chromium } from 'playwright-core';

export const DOCS = fileURLToPath(new URL('../../docs', import.meta.url));
const WEB = fileURLToPath(new URL('../../server/management/ui/web', import.meta.url));
export const LOOPS_OPTION = `--loops=${process.env.LEVERET_LOOPS ?? 4}`;
export const BINARY =
  process.env.LEVERET_BINARY ?? fileURLToPath(new URL('../../build/release/server/leveret', import.meta.url));

// The UI has no package.json, so Node.js 18 would not read its files as modules.
export function importFromUi(file) {
  return import(`data:text/javascript;base64,${readFileSync(`${WEB}/${file}`, 'base64')}`);
}
const executablePath =
  process.env.CHROMIUM ??
  process.env.PATH.split(':')
    .map((it) => `${it}/chromium`)
    .find(existsSync);
export const launchBrowser = () =>
  chromium.launch({
    executablePath,
    args: ['--disable-gpu', '--disable-quic', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
  });

export async function eventually(condition) {
  for (const limit = Date.now() + 60_000; !(await condition()); await sleep(20))
    assert.ok(Date.now() < limit, String(condition));
}

// `context.after` gets the function that stops the broker. `options` are added to its command line.
export async function startDaemon(context, config, options = []) {
  const folder = mkdtempSync(`${tmpdir()}/leveret-page.`);
  // Replaces the file in one step, so that a broker that watches it never reads a part.
  const writeConfig = (content) => {
    writeFileSync(`${folder}/next`, JSON.stringify({ auth: { password_hashing: 'sha256' }, ...content }));
    renameSync(`${folder}/next`, `${folder}/leveret.yaml`);
  };
  writeConfig(config);
  const daemon = spawn(
    BINARY,
    [
      '--bind=127.0.0.1',
      '--port=0',
      LOOPS_OPTION,
      '--management-port=0',
      '--metrics-port=0',
      `--config=${folder}/leveret.yaml`,
      `--data-dir=${folder}/data`,
      ...options,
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
  return {
    daemon,
    url,
    api,
    client,
    writeConfig,
    depth: async (queue) => (await api('GET', `queues/%2F/${queue}`)).messages,
  };
}

// What a person does: by the words on the screen, in the dialog that is on top.
export function personAt(page, url) {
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

export const manualPages = () => readdirSync(DOCS).flatMap((file) => file.match(/.*(?=\.md$)/) ?? []);

// Answers the browser with the files of this checkout instead of those in the binary, so that no build is needed.
function serveSourceFiles(page, url) {
  const title = (name) => readFileSync(`${DOCS}/${name}.md`, 'utf8').match(/# .*/)[0];
  return page.route(
    ({ origin, pathname }) => origin === url && !pathname.startsWith('/api/'),
    (route) => {
      const name = new URL(route.request().url()).pathname.slice(1) || 'index.html';
      if (name === 'manual/pages.txt')
        return route.fulfill({
          body: manualPages()
            .map((one) => `${one} ${title(one)}\n`)
            .join(''),
        });
      const path = name.endsWith('.md') ? name.replace('manual', DOCS) : `${WEB}/${name}`;
      return existsSync(path) ? route.fulfill({ path }) : route.fallback();
    },
  );
}

// A page whose browser has the session of guest.
export async function openPage(browser, url) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ignoreHTTPSErrors: true });
  page.setDefaultTimeout(Number(process.env.PATIENCE_MS ?? 60_000));
  if (process.env.UI_FROM_SOURCE) await serveSourceFiles(page, url);
  const login = await page.request.post(`${url}/api/login`, {
    form: { username: 'guest', password: 'guest' },
    headers: { 'x-requested-with': 'page' },
  });
  assert.ok(login.ok(), await login.text());
  return page;
}
