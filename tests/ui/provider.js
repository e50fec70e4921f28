// A real OpenID Connect provider on a free port. It accepts every name, and gives the tag "monitoring".
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { text } from 'node:stream/consumers';
import { after } from 'node:test';
import { fileURLToPath } from 'node:url';
import Provider from 'oidc-provider';

const folder = mkdtempSync(`${tmpdir()}/leveret-provider.`);
after(() => rmSync(folder, { recursive: true }));
execFileSync(fileURLToPath(new URL('../../server/tools/test-certificates.sh', import.meta.url)), [folder]);
const [key, cert] = ['key', 'pem'].map((kind) => readFileSync(`${folder}/server.${kind}`));
const signingKey = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
const RESOURCE = 'urn:example:mq';
const HOUR = 3600;

export const CLIENT_ID = 'mq';
export const AUTHORITY = `${folder}/ca.pem`;

function settings({ AccessToken, hasRefreshTokens }) {
  return {
    jwks: { keys: [signingKey] },
    cookies: { keys: ['test'] },
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub }) }),
    claims: { openid: ['sub'], profile: ['name'] },
    issueRefreshToken: () => hasRefreshTokens,
    rotateRefreshToken: true,
    extraTokenClaims: () => ({ roles: ['mq.tag:monitoring'] }),
    ttl: { AccessToken, Grant: HOUR, IdToken: HOUR, Interaction: HOUR, RefreshToken: HOUR, Session: HOUR },
    renderError: (context, error) => (context.body = JSON.stringify(error)),
    features: {
      devInteractions: { enabled: false },
      resourceIndicators: {
        defaultResource: () => RESOURCE,
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: '', audience: CLIENT_ID, accessTokenFormat: 'jwt' }),
      },
      rpInitiatedLogout: {
        logoutSource: (context, form) =>
          (context.body = `${form}<button form="op.logoutForm" name="logout" value="yes">End the session</button>`),
      },
    },
  };
}

async function showLoginForm(provider, request, response) {
  if (request.method === 'GET') {
    response.setHeader('content-type', 'text/html');
    return response.end('<form method="post"><label>Name <input name="name"></label><button>Continue</button></form>');
  }
  const accountId = new URLSearchParams(await text(request)).get('name');
  const grant = new provider.Grant({ accountId, clientId: CLIENT_ID });
  grant.addOIDCScope('openid profile');
  const consent = { grantId: await grant.save() };
  return provider.interactionFinished(request, response, { login: { accountId }, consent });
}

// `grants` lists the type of each token request that succeeded, and `requests` the parameters of each authorization.
// The first `shortTokens` access tokens expire after four seconds, and later ones after an hour.
export async function startProvider({ shortTokens = 0, hasRefreshTokens = false } = {}) {
  const server = createServer({ key, cert }).listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  const issuer = `https://127.0.0.1:${server.address().port}`;
  const [grants, requests, sessions] = [[], [], []];
  const AccessToken = () => (grants.length < shortTokens ? 4 : HOUR);
  let provider;
  const configure = (clients) => {
    provider = new Provider(issuer, { ...settings({ AccessToken, hasRefreshTokens }), clients });
    provider.on('grant.success', ({ oidc }) => grants.push(oidc.params.grant_type));
    provider.on('authorization.success', ({ oidc }) => {
      requests.push(oidc.params);
      sessions.push(oidc.session);
    });
  };
  configure([]);
  server.on('request', (request, response) =>
    request.url.startsWith('/interaction/')
      ? showLoginForm(provider, request, response)
      : provider.callback()(request, response),
  );
  return {
    issuer,
    grants,
    requests,
    // The broker's port is known only after its start.
    register: (url, redirectPath) =>
      configure([
        {
          client_id: CLIENT_ID,
          token_endpoint_auth_method: 'none',
          redirect_uris: [url + redirectPath],
          grant_types: ['authorization_code', ...(hasRefreshTokens ? ['refresh_token'] : [])],
          post_logout_redirect_uris: [`${url}/`],
        },
      ]),
    async endSessions() {
      for (const { uid } of sessions) await (await provider.Session.findByUid(uid))?.destroy();
    },
  };
}
