// The parts of the page that follow the broker. A refresh asks for all that are in the document, with one request.
import { noteInAddress } from './address.js';
import { ApiError, readSeveral } from './api.js';
import { h, patch } from './dom.js';
import { sayError } from './words.js';

/** @type {WeakMap<Element, {path: () => string, show: (body: never) => void, fail: (error: Error) => void}>} */
const parts = new WeakMap();
export const freshness = { at: 0, askedAt: 0, busy: false, problem: '' };
let turn = 0;

/**
 * @template Body
 * @param {HTMLElement} element
 * @param {string | (() => string)} path
 * @param {(body: Body) => void} show
 * @param {(error: Error) => void} fail
 */
export function follow(element, path, show, fail = () => {}) {
  element.dataset.live = '';
  parts.set(element, { path: typeof path === 'string' ? () => path : path, show, fail });
  return element;
}

/**
 * @template Body
 * @param {string | (() => string)} path
 * @param {(body: Body) => Content} render
 */
export function live(path, render) {
  const element = h('div');
  return follow(
    element,
    path,
    (/** @type {Body} */ body) => patch(element, render(body)),
    (error) => patch(element, h('p', { class: 'error' }, error.message)),
  );
}

export async function refresh() {
  const mine = ++turn;
  const shown = [...document.querySelectorAll('[data-live]')].flatMap((element) => parts.get(element) ?? []);
  Object.assign(freshness, { busy: true, askedAt: Date.now() });
  const answers = await readSeveral(shown.map((part) => part.path())).catch(sayError);
  if (mine !== turn) return;
  Object.assign(
    freshness,
    { busy: false },
    typeof answers === 'string' ? { problem: answers } : { problem: '', at: Date.now() },
  );
  dispatchEvent(new Event('refreshed'));
  if (typeof answers === 'string') return;
  const focused = document.activeElement?.closest('tbody a, li a, svg a')?.getAttribute('href');
  shown.forEach((part, i) =>
    answers[i] instanceof ApiError ? part.fail(answers[i]) : part.show(/** @type {never} */ (answers[i])),
  );
  // Rows may have changed places under the keyboard.
  if (focused && focused !== document.activeElement?.getAttribute('href')) focusLink(focused);
}

/**
 * False: the view has no such link.
 * @param {string} href
 */
export function focusLink(href) {
  const found = [...(document.querySelector('main')?.querySelectorAll('a') ?? [])].find(
    (it) => it.getAttribute('href') === href,
  );
  found?.focus({ preventScroll: true });
  return Boolean(found);
}

/** @param {Params} changes */
export function refreshWith(changes) {
  noteInAddress(changes);
  return refresh();
}
