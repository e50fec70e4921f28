// Single sign-on: to the OAuth 2 server, and back with a code that the broker turns into a session.
import { request, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { bar, button } from '../parts/blocks.js';

const BEGUN = 'leveret.sign-on';
const page = location.origin + location.pathname;
// Until when a session may be renewed without the user. All tabs share it, so that a logout stops them all.
const RENEWABLE = `leveret.renewable ${page}`;
const SIGNED_ON_AT = 'leveret.signed-on-at';
let failed = false;
/** @type {Promise<void> | undefined} */
let renewal;

/** @typedef {Texts<'address' | 'state' | 'code_verifier' | 'redirect_path'> & {session_timeout_ms: number}} Offer */

const readOffer = () => request('GET', 'login').catch(() => ({}));

/**
 * @param {Offer} offer
 * @param {boolean} isRenewal the provider then shows no form
 */
function leave({ address, redirect_path, ...rest }, isRenewal) {
  const redirect_uri = redirect_path === '/' ? page : new URL(`.${redirect_path}`, page).href;
  sessionStorage.setItem(BEGUN, JSON.stringify({ ...rest, redirect_uri, isRenewal, hash: location.hash }));
  const target = new URL(withQuery(address, { state: rest.state, redirect_uri }));
  if (isRenewal) target.searchParams.set('prompt', 'none');
  location[isRenewal ? 'replace' : 'assign'](target);
}

/** A button, if the broker offers it. */
export async function signOnOffer() {
  const offer = await readOffer();
  const alert = (/** @type {TextKey} */ key) => h('p', { class: 'error', role: 'alert' }, t(key));
  if (offer.unavailable) return alert('login.sign_on_unavailable');
  if (!offer.address && !offer.portal) return '';
  return bar(
    button(t('login.sign_on'), () => (offer.portal ? location.assign(offer.portal) : leave(offer, false))),
    failed && alert('login.sign_on_failed'),
  );
}

export const forgetSignOn = () => localStorage.removeItem(RENEWABLE);

async function tryRenewal() {
  // Leaving the page would lose an open form. A session that ends at once must not cause a loop.
  const hasJustBegun = Date.now() - Number(sessionStorage.getItem(SIGNED_ON_AT)) < 1000;
  if (Date.now() >= Number(localStorage.getItem(RENEWABLE)) || hasJustBegun || document.querySelector('dialog[open]'))
    return;
  const offer = await readOffer();
  if (!offer.address) return;
  leave(offer, true);
  await new Promise(() => {});
}

/**
 * Without a refresh token, only the browser's session at the provider can give a new token.
 * Never resolves if it leaves the page for that.
 */
export const renewSignOn = () => (renewal ??= tryRenewal().finally(() => (renewal = undefined)));

/** @param {{address: string, returns: boolean}} logout the provider's page that ends its session */
export const leaveProvider = ({ address, returns }) =>
  location.assign(returns ? withQuery(address, { post_logout_redirect_uri: page }) : address);

export async function finishSignOn() {
  const answer = new URLSearchParams(location.search);
  const begun = JSON.parse(sessionStorage.getItem(BEGUN) ?? '{}');
  sessionStorage.removeItem(BEGUN);
  // The provider may have shown an error instead of sending the browser back.
  const until = localStorage.getItem(RENEWABLE) ?? '';
  if (begun.isRenewal) forgetSignOn();
  // A code that this tab has not asked for could log the user in as somebody else.
  if (answer.get('state') !== begun.state) return;
  history.replaceState(null, '', page + begun.hash);
  if (begun.isRenewal && answer.has('error')) return;
  const { code_verifier, redirect_uri } = begun;
  const form = new URLSearchParams({ code: answer.get('code') ?? '', code_verifier, redirect_uri });
  if (answer.has('error')) form.set('error', `${answer.get('error')}: ${answer.get('error_description') ?? ''}`);
  try {
    await request('POST', 'login', String(form));
    localStorage.setItem(RENEWABLE, begun.isRenewal ? until : String(Date.now() + begun.session_timeout_ms));
    sessionStorage.setItem(SIGNED_ON_AT, String(Date.now()));
  } catch {
    forgetSignOn();
    failed = true;
  }
}
