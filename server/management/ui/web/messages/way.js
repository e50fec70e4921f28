// The way of a message, step by step.
import { h } from '../core/dom.js';
import { sayValue, spellDuration, t } from '../core/words.js';
import { sayBinding } from '../parts/bindings.js';
import { badge, bar, exchangeName, linkTo } from '../parts/blocks.js';
import { unindexedRules } from '../rules/cost.js';

const SHOWN = 100;

/**
 * @param {string} vhost
 * @param {string} key
 * @param {Route['steps'][0]} step
 */
function exchangeStep(vhost, key, { exchange, type, taken, near_misses, binding_count, alternate, delay_ms, cost }) {
  /** @type {(binding: Binding, text: TextKey) => Content} */
  const line = (binding, text) =>
    h(
      'li',
      {},
      linkTo(binding.destination_type, { vhost, name: binding.destination }),
      ' ',
      t(text),
      ' ',
      h('code', {}, sayBinding(binding) || t('route.no_key')),
    );
  return h(
    'li',
    {},
    bar(linkTo('exchange', { vhost, name: exchange }), badge(type)),
    exchange ? t('route.matches', { n: taken.length, all: binding_count }) : t('route.by_name', { key }),
    delay_ms ? h('p', {}, t('route.delay', { time: spellDuration(delay_ms) })) : '',
    exchange &&
      h(
        'ul',
        {},
        taken.slice(0, SHOWN).map((it) => line(it, 'route.taken')),
      ),
    alternate &&
      h(
        'p',
        {},
        t(alternate.exists ? 'route.alternate' : 'route.no_alternate', {
          name: alternate.exchange,
          setter: setterOf(alternate),
        }),
      ),
    near_misses.length > 0 &&
      h(
        'div',
        { class: 'misses' },
        t('route.near'),
        h(
          'ul',
          {},
          near_misses.map((it) => line(it, it.outranked ? 'route.outranked' : 'route.missed')),
        ),
      ),
    cost && [h('p', {}, t('router.evaluated', { n: cost.evaluations ?? 0 })), unindexedRules(vhost, cost)],
  );
}

/** @param {{policy?: string}} setting */
const setterOf = ({ policy }) => (policy ? t('route.by_policy', { policy }) : t('route.by_argument'));

/**
 * @param {string} vhost
 * @param {Route['queues'][0]} queue
 */
function queueStep(vhost, { name, consumers, full, message_ttl_ms, dead_letters: dead }) {
  return h(
    'li',
    {},
    bar(linkTo('queue', { vhost, name }), badge(t('queue')), full && badge(t('trouble.full'), 'warning')),
    [
      t(consumers ? 'route.consumers' : 'move.no_consumer', { consumers, n: 1 }),
      message_ttl_ms !== null && t('route.expires', { time: spellDuration(message_ttl_ms) }),
      dead &&
        t('route.dead', {
          exchange: exchangeName(dead.exchange),
          key: sayValue(dead.routing_key),
          setter: setterOf(dead),
        }),
      dead?.queues && t(dead.queues.length ? 'route.dead_end' : 'route.dead_lost', { queues: dead.queues.join(', ') }),
    ]
      .filter(Boolean)
      .join(' '),
  );
}

/**
 * @param {Route} route
 * @param {{vhost: string, exchange: string, routing_key: string}} message
 * @param {boolean} [arrived] only if it was published
 */
export function wayOf({ queues, steps }, { vhost, exchange, routing_key }, arrived) {
  const key = sayValue(routing_key);
  const names =
    queues
      .slice(0, 5)
      .map((it) => it.name)
      .join(', ') + (queues.length > 5 ? ', …' : '');
  const why = !exchange
    ? t('route.no_such_queue', { key })
    : steps[0].taken.length
      ? t('route.ends')
      : t(steps[0].binding_count ? 'route.no_match' : 'route.unbound', { n: steps[0].binding_count, exchange, key });
  const routed = arrived ?? queues.length > 0;
  const verdict =
    arrived === undefined ? (routed ? 'route.would' : 'route.would_not') : routed ? 'route.did' : 'route.did_not';
  return [
    h(
      'p',
      { class: `note ${routed ? 'done' : 'warning'}` },
      t(verdict, { n: queues.length, names, why }),
      steps.some((it) => it.type.includes('random')) && [' ', t('route.random')],
    ),
    h(
      'ol',
      { class: 'way' },
      steps.map((it) => exchangeStep(vhost, key, it)),
      queues.slice(0, SHOWN).map((it) => queueStep(vhost, it)),
    ),
  ];
}
