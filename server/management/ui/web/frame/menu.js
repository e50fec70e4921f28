// The entries of the menu, and the page of the manual that explains each view.
import { addressOf, param, viewName } from '../core/address.js';
import { h } from '../core/dom.js';
import { hasTag } from '../core/session.js';
import { t } from '../core/words.js';
import { withIcon } from '../parts/blocks.js';

/**
 * @typedef {object} Entry
 * @property {TextKey} title
 * @property {import('../parts/icons.js').IconName} icon
 * @property {string[]} views the views that belong to the entry; the first is the one that it opens
 * @property {string[]} [tags] the user needs one of them
 */

/** @type {[TextKey, Entry[]][]} */
const MENU = [
  [
    'menu.monitor',
    [
      { title: 'now', icon: 'overview', views: ['now'] },
      { title: 'map', icon: 'map', views: ['map'] },
      { title: 'clients', icon: 'client', views: ['clients', 'client', 'channel'] },
      { title: 'mqtt', icon: 'device', views: ['mqtt', 'mqtt-session'] },
      { title: 'node', icon: 'node', views: ['node'], tags: ['monitoring'] },
    ],
  ],
  [
    'menu.messaging',
    [
      { title: 'queues', icon: 'queue', views: ['queues', 'queue'] },
      { title: 'exchanges', icon: 'exchange', views: ['exchanges', 'exchange'] },
      { title: 'discarded', icon: 'warning', views: ['discarded'], tags: ['administrator'] },
      { title: 'route', icon: 'route', views: ['route'] },
      { title: 'policies', icon: 'policy', views: ['policies'] },
      { title: 'shovels', icon: 'shovel', views: ['shovels'], tags: ['monitoring', 'policymaker'] },
      { title: 'federation', icon: 'federation', views: ['federation'], tags: ['monitoring', 'policymaker'] },
    ],
  ],
  [
    'menu.admin',
    [
      { title: 'users', icon: 'user', views: ['users', 'user'], tags: ['administrator'] },
      { title: 'vhosts', icon: 'vhost', views: ['vhosts', 'vhost'] },
      { title: 'definitions', icon: 'definitions', views: ['definitions'], tags: ['administrator'] },
    ],
  ],
  ['menu.help', [{ title: 'manual', icon: 'manual', views: ['manual'] }]],
];

/**
 * By "VIEW/TAB" or "VIEW": the name of a file in docs/, and optionally a heading.
 * @type {Record<string, string>}
 */
const MANUAL_PAGES = {
  now: 'monitoring#find-out-what-is-wrong',
  clients: 'management-ui#inspect-clients',
  client: 'management-ui#inspect-clients',
  channel: 'management-ui#inspect-clients',
  'clients/consumers': 'consumer-patterns',
  mqtt: 'mqtt#sessions',
  'mqtt/retained': 'retained-messages',
  'mqtt-session': 'mqtt#sessions',
  node: 'limits',
  'node/cluster': 'clustering',
  'node/gathers': 'scatter-gather',
  'node/configuration': 'configuration',
  'node/log': 'monitoring#logs',
  'node/api': 'http-api',
  queues: 'queues-and-policies',
  queue: 'management-ui#browse-messages',
  'queue/clients': 'consumer-patterns',
  'queue/bindings': 'exchanges#declare-and-bind',
  'queue/settings': 'queues-and-policies#queue-arguments',
  discarded: 'discarded-messages',
  exchanges: 'exchanges',
  exchange: 'exchanges',
  map: 'management-ui#read-the-map',
  route: 'management-ui#test-a-route',
  policies: 'queues-and-policies#policies',
  shovels: 'shovels',
  federation: 'federation',
  users: 'security#users',
  user: 'security#permissions',
  vhosts: 'configuration#vhosts',
  vhost: 'configuration#vhosts',
  definitions: 'http-api#definitions',
};

/** @param {Entry} entry */
const isAllowed = ({ tags }) => !tags || tags.some(hasTag);

/** Returns nothing if the address names no view, or one that the user may not open. */
export const currentEntry = () =>
  MENU.flatMap(([, entries]) => entries).find((it) => it.views.includes(viewName()) && isAllowed(it));

export const menuLinks = () =>
  MENU.map(([group, entries]) =>
    h(
      'div',
      { role: 'group', 'aria-label': t(group) },
      h('small', { 'aria-hidden': 'true' }, t(group)),
      entries
        .filter(isAllowed)
        .map((it) =>
          h(
            'a',
            { href: addressOf(it.views[0]), 'aria-current': it === currentEntry() && 'page' },
            withIcon(it.icon, t(it.title)),
          ),
        ),
    ),
  );

/** The address of the part of the manual that explains the current view. A view can name it in `data-manual`. */
export function manualAddress() {
  const own = document.querySelector('main [data-manual]')?.getAttribute('data-manual');
  const place = currentEntry() && (own ?? MANUAL_PAGES[`${viewName()}/${param('tab')}`] ?? MANUAL_PAGES[viewName()]);
  const [name, section] = (place ?? 'management-ui').split('#');
  return addressOf('manual', { name, section });
}
