// Single sign-on, against an OAuth 2 server that lets everybody in who proves the code to be theirs.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, sign } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { text } from 'node:stream/consumers';
import { after } from 'node:test';
import { fileURLToPath } from 'node:url';
import { pageTest } from './rig.js';

const folder = mkdtempSync(`${tmpdir()}/leveret-issuer.`);
execFileSync(fileURLToPath(new URL('../../server/tools/test-certificates.sh', import.meta.url)), [folder]);
const [key, cert] = ['key', 'pem'].map((kind) => readFileSync(`${folder}/server.${kind}`));
const claims = [{ alg: 'ES256' }, { sub: 'operator', aud: 'mq', scope: 'mq.tag:monitoring' }]
  .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
  .join('.');
const access_token = `${claims}.${sign('sha256', Buffer.from(claims), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
const codes = ['stale', 'good'];
let asked;

const issuer = createServer({ key, cert }, async (request, response) => {
  const form = Object.fromEntries(new URLSearchParams(request.url.split('?')[1] ?? (await text(request))));
  if (request.method === 'GET') {
    asked = form;
    return response
      .writeHead(302, { location: `${form.redirect_uri}?code=${codes.shift()}&state=${form.state}` })
      .end();
  }
  const proven = createHash('sha256').update(form.code_verifier).digest('base64url') === asked.code_challenge;
  const good =
    proven && form.code === 'good' && form.client_secret === 's3cret' && form.redirect_uri === asked.redirect_uri;
  response.end(JSON.stringify(good ? { access_token } : { error: 'invalid_grant' }));
})
  .listen(0, '127.0.0.1')
  .unref();
await once(issuer, 'listening');
after(() => rmSync(folder, { recursive: true }));
const url = `https://127.0.0.1:${issuer.address().port}/`;
const sign_on = { authorization_url: url, token_url: url, client_id: 'page', client_secret: 's3cret' };

pageTest(
  'single sign-on leads back to the view that was wanted, and a bad code to the login',
  async (it) => {
    await it.visit('queues');
    await it.press('Log out');
    await it.press('Single sign-on');
    await it.sees('did not return a token');
    await it.press('Single sign-on');
    await it.sees('Logged in as operator');
    assert.equal(it.page.url(), `${it.url}/#/queues?`);
    assert.equal(asked.client_secret, undefined);
  },
  {
    auth: {
      oauth2: { resource_server_id: 'mq', key_files: [`${folder}/server.pem`], ca: `${folder}/ca.pem`, sign_on },
    },
  },
);
