// A list of findings. Each row says what is wrong with which object, and offers a next step.
import { h } from '../core/dom.js';
import { hasTag } from '../core/session.js';
import { shortened, t } from '../core/words.js';
import { aside, badge, linkTo, vhostNote } from '../parts/blocks.js';
import { icon } from '../parts/icons.js';
import { nextSteps, routeAddress } from './steps.js';

const KEYS_IN_ROW = 3;
const KEY_SHOWN = 48;
// The problems that have a badge in the list of queues.
const QUEUE_TROUBLES =
  /^(read_error|full|undeliverable|paused|stuck|redelivers|dead_letters|no_consumer|no_credit|unmatched|grows)$/;

/** @param {FullFinding} it */
function subjectOf(it) {
  if (it.deleted || it.kind === 'limit') return shortened(it.name, 64);
  if (it.kind === 'upstream') return linkTo('federation', {}, it.name);
  if (it.kind === 'policy') return linkTo('policies', {}, it.name);
  if (it.kind === 'shovel') return linkTo('shovels', {}, it.name);
  if (it.kind === 'client' || (it.kind === 'node' && !hasTag('monitoring'))) return shortened(it.name, 64);
  return linkTo(it.kind, it);
}

/** @param {FullFinding} it */
function labelOf(it) {
  if (it.loss) return t('trouble.loss');
  const hasOwnLabel = it.kind === 'queue' && QUEUE_TROUBLES.test(it.trouble);
  return t(/** @type {TextKey} */ (hasOwnLabel ? `trouble.${it.trouble}` : `severity.${it.severity}`));
}

/**
 * A routing key, as a link to the route tester.
 * @param {Named} exchange
 * @param {UnroutableKey} key
 */
export const keyLink = ({ vhost, name }, { routing_key: key }) =>
  h(
    'a',
    { class: 'routing-key', href: routeAddress(vhost, name, key), title: t('finding.test_key', { key }) },
    key ? shortened(key, KEY_SHOWN) : t('finding.empty_key'),
  );

/** @param {UnroutableKey} key */
export function publisherOf({ client, connection, delayed }) {
  if (!client) return t(delayed ? 'finding.delayed' : 'finding.other_user');
  return connection ? linkTo('client', { name: connection }, client) : client;
}

/** @param {FullFinding} it */
function keysOf(it) {
  const keys = it.unroutable_keys?.slice(0, KEYS_IN_ROW) ?? [];
  const parts = keys.map((key, i) => {
    // Consecutive keys of one publisher name it once.
    const endsRun = i + 1 === keys.length || keys[i + 1].client !== key.client;
    return [keyLink(it, key), endsRun && aside(t('finding.from'), ' ', publisherOf(key))];
  });
  return keys.length > 0 && h('p', { class: 'last-keys' }, parts);
}

/**
 * @param {FullFinding[]} findings
 * @param {boolean} standsAlone false on the page of the object, which has its name and its routing keys
 */
export const findingList = (findings, standsAlone = true) =>
  h(
    'ul',
    { class: 'finding-list' },
    findings.map((it) => {
      const tone = it.loss ? 'alarm loss' : it.severity;
      return h(
        'li',
        { class: tone },
        h('div', { class: 'state' }, badge(labelOf(it), tone)),
        standsAlone &&
          h(
            'div',
            { class: 'subject' },
            icon(/** @type {import('../parts/icons.js').IconName} */ (it.kind)),
            h('span', {}, subjectOf(it), vhostNote(it)),
          ),
        h('div', { class: 'story' }, h('p', {}, it.text), standsAlone && keysOf(it)),
        h('div', { class: 'next-steps' }, nextSteps(it)),
      );
    }),
  );
