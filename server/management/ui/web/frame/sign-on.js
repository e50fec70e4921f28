// Single sign-on: to the OAuth 2 server, and back with a code that the broker turns into a session.
import { request, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { bar, button } from '../parts/blocks.js';

const BEGUN = 'leveret.sign-on';
const redirect_uri = location.origin + location.pathname;
let failed = false;

/** A button, if the broker offers it. */
export async function signOnOffer() {
  const { address, ...secrets } = await request('GET', 'login').catch(() => ({}));
  const leave = () => {
    sessionStorage.setItem(BEGUN, JSON.stringify({ ...secrets, hash: location.hash }));
    location.assign(withQuery(address, { state: secrets.state, redirect_uri }));
  };
  return address
    ? bar(
        button(t('login.sign_on'), leave),
        failed && h('p', { class: 'error', role: 'alert' }, t('login.sign_on_failed')),
      )
    : '';
}

export async function finishSignOn() {
  const answer = new URLSearchParams(location.search);
  const { state, code_verifier, hash } = JSON.parse(sessionStorage.getItem(BEGUN) ?? '{}');
  sessionStorage.removeItem(BEGUN);
  // A code that this tab has not asked for could log the user in as somebody else.
  if (answer.get('state') !== state) return;
  history.replaceState(null, '', redirect_uri + hash);
  await request(
    'POST',
    'login',
    String(new URLSearchParams({ code: answer.get('code') ?? '', code_verifier, redirect_uri })),
  ).catch(() => (failed = true));
}
