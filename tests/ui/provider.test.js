// Single sign-on against a real OpenID Connect provider.
import assert from 'node:assert/strict';
import { AUTHORITY, CLIENT_ID, startProvider } from './provider.js';
import { eventually, pageTest } from './rig.js';

const RABBITMQ_PATH = '/js/oidc-oauth/login-callback.html';

function config({ issuer }, more = {}) {
  const sign_on = { client_id: CLIENT_ID, ...more };
  return { auth: { oauth2: { issuer, ca: AUTHORITY, additional_scopes_key: 'roles', sign_on } }, queues: ['jobs'] };
}

async function signOn(it, name) {
  await it.press('Single sign-on');
  await it.type({ Name: name });
  await it.press('Continue');
  await it.sees(`Logged in as ${name}`);
}

async function begin(it, provider, redirectPath = '/') {
  provider.register(it.url, redirectPath);
  await it.visit('queues');
  await it.press('Log out');
  await signOn(it, 'ann');
  await it.page.waitForURL(`${it.url}/#/queues?`);
}

const plain = await startProvider();
pageTest(
  "RabbitMQ's redirect address works, and a logout ends the session at the provider",
  async (it) => {
    await begin(it, plain, RABBITMQ_PATH);
    assert.equal(plain.requests[0].ui_locales, 'de');
    await it.press('Log out');
    await it.press('End the session');
    await signOn(it, 'bob');
  },
  config(plain, { redirect_path: RABBITMQ_PATH, authorization_params: { ui_locales: 'de' } }),
);

const refreshing = await startProvider({ shortTokens: Infinity, hasRefreshTokens: true });
pageTest(
  'a refresh token keeps the session until the provider ends it',
  async (it) => {
    await begin(it, refreshing);
    await eventually(() => refreshing.grants.filter((type) => type === 'refresh_token').length >= 2);
    await it.visit('overview');
    await it.sees('Logged in as ann');
    assert.equal(refreshing.requests.length, 1);
    await refreshing.endSessions();
    await signOn(it, 'bob');
  },
  config(refreshing),
);

// Only the first token is short, because a busy machine may need longer than that to load the page.
const silent = await startProvider({ shortTokens: 1 });
pageTest(
  'without a refresh token, the browser gets a new token and shows no form',
  async (it) => {
    await begin(it, silent);
    await eventually(() => silent.grants.length >= 2);
    await it.sees('Logged in as ann');
    assert.equal(silent.requests[1].prompt, 'none');
    assert.equal(it.page.url(), `${it.url}/#/queues?`);
    await silent.endSessions();
    // The broker answers 401 without its cookie, as it does after the token has expired.
    await it.page.context().clearCookies({ name: /^leveret/ });
    await signOn(it, 'bob');
  },
  config(silent),
);
