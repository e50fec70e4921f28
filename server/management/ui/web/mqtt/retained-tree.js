// The retained topics of a vhost as a tree. A branch is read each time that it is opened.
import { goTo, hereWith, noteInAddress, param } from '../core/address.js';
import { at, read, withQuery } from '../core/api.js';
import { debounced, fill, h } from '../core/dom.js';
import { vhostNames } from '../core/session.js';
import { sayBytes, sayDuration, sayError, t } from '../core/words.js';
import { aside, badge, badges, bar, button, chooser } from '../parts/blocks.js';

const ENTRIES_PER_REQUEST = 100;
const PAYLOAD_BYTES_SHOWN = 200;

/**
 * @param {string} label
 * @param {RetainedValue} it
 */
const valueItem = (label, it) =>
  h(
    'li',
    { class: 'value' },
    h('b', { title: it.topic }, label || aside(t('retained.empty_level'))),
    h('code', {}, it.payload, it.payload_bytes > PAYLOAD_BYTES_SHOWN && '…'),
    badges(
      it.payload_encoding !== 'string' && badge(it.payload_encoding),
      badge(t('mqtt.qos_level', { n: it.qos })),
      badge(sayBytes(it.payload_bytes)),
      it.expires_in_ms !== null && badge(t('retained.expires', { time: sayDuration(it.expires_in_ms) })),
    ),
  );

/**
 * @param {string} label
 * @param {() => Content} children
 */
function branchItem(label, children) {
  const body = h('div');
  const details = h('details', {}, h('summary', {}, label), body);
  details.ontoggle = () => fill(body, details.open && children());
  return h('li', {}, details);
}

/**
 * Returns a list that fills itself.
 * @param {string} vhost
 * @param {string} prefix
 * @param {number} hidden how many characters of each topic the branches above already show
 * @returns {HTMLElement}
 */
function levelList(vhost, prefix, hidden) {
  const status = h('li');
  const itemOf = (/** @type {RetainedLevel['entries'][0]} */ it) =>
    'branch' in it
      ? branchItem(it.branch.slice(hidden), () => levelList(vhost, it.branch, it.branch.length))
      : valueItem(it.topic.slice(hidden), it);
  const load = async (after = '') => {
    fill(status, aside(t('retained.loading')));
    try {
      const query = { prefix, after, count: ENTRIES_PER_REQUEST, truncate: PAYLOAD_BYTES_SHOWN };
      /** @type {RetainedLevel} */
      const { entries, next } = await read(withQuery(at`retained-tree/${vhost}`, query));
      status.before(...entries.map(itemOf));
      if (next) fill(status, [button(t('retained.more'), () => load(next))]);
      else if (entries.length || after) status.remove();
      else fill(status, aside(t('retained.none')));
    } catch (error) {
      fill(status, h('p', { class: 'error' }, sayError(error)));
    }
  };
  load();
  return h('ul', {}, status);
}

export function retainedTree() {
  const vhosts = vhostNames((it) => it.may_enter);
  const vhost = param('vhost') || param('in') || vhosts[0];
  if (!vhost) return h('p', { class: 'empty' }, t('retained.none'));
  const tree = h('div', { class: 'panel topic-tree' });
  const label = t('retained.prefix');
  const prefix = h('input', { type: 'search', value: param('prefix'), 'aria-label': label, placeholder: label });
  const show = () => fill(tree, levelList(vhost, prefix.value, 0));
  const showSoon = debounced(show);
  prefix.oninput = () => {
    noteInAddress({ prefix: prefix.value });
    showSoon();
  };
  show();
  const choices = vhosts.map((name) => [name, name]);
  return [
    bar(
      !param('in') && vhosts.length > 1 && chooser('vhost', choices, vhost, (name) => goTo(hereWith({ vhost: name }))),
      prefix,
      button(t('retained.reload'), show),
      aside(t('retained.snapshot')),
    ),
    tree,
  ];
}
