// All that a view shows is said by the address: #/VIEW?PARAMS.
import { withQuery } from './api.js';

const current = () => Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, '')));
export const viewName = () => location.hash.slice(2).split('?')[0] || 'now';
/** @param {string} name */
export const param = (name) => current()[name] ?? '';

/**
 * The chosen vhost and the charts' range go along.
 * @param {string} view
 * @param {Params} params
 */
export const addressOf = (view, params = {}) =>
  withQuery(`#/${view}`, { in: param('in'), range: param('range'), ...params });
/** @param {Params} changes */
export const hereWith = (changes) => withQuery(`#/${viewName()}`, { ...current(), ...changes });
/**
 * The view stays as it is built.
 * @param {Params} changes
 */
export const noteInAddress = (changes) => history.replaceState(null, '', hereWith(changes));
/**
 * Builds that view, even if it is the one that is shown.
 * @param {string} address
 */
export function goTo(address = location.hash) {
  if (address === location.hash) dispatchEvent(new Event('hashchange'));
  else location.hash = address;
}

/**
 * The path of a list, for the chosen vhost or for all.
 * @param {string} list
 */
export const inChosenVhost = (list) => (param('in') ? `${list}/${encodeURIComponent(param('in'))}` : list);
