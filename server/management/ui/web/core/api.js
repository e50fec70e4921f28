// Requests to the management API. Addresses are relative, so the page works behind a proxy's prefix, too.
import { t } from './words.js';

export class ApiError extends Error {
  /**
   * @param {number} status 0: there was no answer
   * @param {{error?: string, reason?: string}} body
   */
  constructor(status, body) {
    super(body.reason === 'Not Found' ? t('error.gone') : (body.reason ?? t('error.no_answer')));
    this.status = status;
    this.body = body;
    this.needsLogin = body.error === 'not_authorized';
  }
}

/**
 * A tag for templates: each value is one part of the path.
 * @param {TemplateStringsArray} fixed
 * @param {string[]} names
 */
export const at = (fixed, ...names) => String.raw(fixed, ...names.map(encodeURIComponent));

/**
 * @param {string} path
 * @param {Params} params empty ones are left out
 */
export function withQuery(path, params) {
  const query = new URLSearchParams(
    Object.entries(params)
      .filter(([, value]) => value)
      .map(([key, value]) => [key, String(value)]),
  ).toString();
  return query ? path + (path.includes('?') ? '&' : '?') + query : path;
}

/**
 * As JSON.parse(), but integers of 64 bits keep their digits where the browser can do that.
 * @param {string} text
 */
export function parseJson(text) {
  const raw = Reflect.get(JSON, 'rawJSON');
  /** @type {(key: string, value: unknown, context?: {source: string}) => unknown} */
  const keep = (_, value, context) =>
    raw && Number.isInteger(value) && !Number.isSafeInteger(value) ? raw(context?.source) : value;
  return JSON.parse(text, keep);
}

/**
 * Says whether the value is an object in which parseJson() keeps the digits of an integer.
 * @param {unknown} value
 * @returns {boolean}
 */
export const isLargeInteger = (value) => Reflect.get(JSON, 'isRawJSON')?.(value) ?? false;

/**
 * Throws ApiError. When a login is needed the window gets the event "loggedout".
 * @param {string} method
 * @param {string} path
 * @param {object | string} [body]
 */
export async function request(method, path, body) {
  // A browser resolves these, encoded or not, and the request would hit another object.
  if (/\/\.\.?(\/|\?|$)/.test(path)) throw new Error(t('error.dots'));
  const response = await fetch(`api/${path}`, {
    method,
    headers: { 'x-requested-with': 'page' },
    body: typeof body === 'object' ? JSON.stringify(body) : body,
    signal: method === 'GET' ? AbortSignal.timeout(30_000) : null,
  }).catch(() => {
    throw new ApiError(0, {});
  });
  const answer = response.headers.get('content-type')?.includes('json') ? parseJson(await response.text()) : {};
  if (response.ok) return answer;
  const error = new ApiError(response.status, answer);
  if (error.needsLogin) dispatchEvent(new Event('loggedout'));
  throw error;
}

/**
 * One request for all; each answer is the body, or an ApiError.
 * @param {string[]} paths
 */
export async function readSeveral(paths) {
  const distinct = [...new Set(paths)];
  const answers = await request('GET', withQuery('several', Object.fromEntries(distinct.entries())));
  return paths
    .map((path) => answers[distinct.indexOf(path)])
    .map(({ status, body }) => (status === 200 ? body : new ApiError(status, body)));
}

/** @param {string} path */
export async function read(path) {
  const [answer] = await readSeveral([path]);
  if (answer instanceof ApiError) throw answer;
  return answer;
}
