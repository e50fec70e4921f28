import { addressOf, goTo, param } from '../core/address.js';
import { at, read } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag } from '../core/session.js';
import { t } from '../core/words.js';
import { exchangeFindings } from '../findings/exchange.js';
import { routeTester } from '../messages/route-tester.js';
import { liveMessages } from '../messages/tail.js';
import { bindingList } from '../parts/bindings.js';
import { badge, badges, exchangeName, facts, fileNote, heading, linkButton } from '../parts/blocks.js';
import { tabs, vhostNote, withIcon } from '../parts/blocks.js';
import { exchangeChart } from '../parts/chart.js';
import { featureBadges } from '../parts/features.js';
import { deleteButton } from '../parts/forms.js';
import { notInForce } from '../parts/held-changes.js';
import { sayFeatures, settingTable } from '../parts/settings.js';

/**
 * @param {Exchange} exchange
 * @param {string} path
 */
function settings(exchange, path) {
  const { name } = exchange;
  const question = async () =>
    t('exchange.delete_question', { name, n: (await read(path)).binding_count }) +
    (exchange.type === 'x-delayed-message' ? ` ${t('exchange.delayed')}` : '');
  return [
    live(`${path}?explain=true`, (/** @type {Exchange} */ it) => [
      settingTable(it),
      notInForce(it),
      facts([
        ['features', sayFeatures(it)],
        ['policy', it.policy],
        [
          'exchange.cache',
          it.deduplication && t('exchange.cached_values', { n: it.deduplication.values, ...it.deduplication }),
        ],
      ]),
    ]),
    exchange.may_configure &&
      name &&
      !name.startsWith('amq.') &&
      deleteButton('exchange.delete', path, question, () => goTo(addressOf('exchanges'))),
  ];
}

/**
 * The figures and the tabs that a router has instead of a list of bindings.
 * @param {Exchange} exchange
 */
async function routerParts(exchange) {
  const { refusedList, routerFigures, routerPath, ruleList } = await import('../rules/router.js');
  /** @type {RouterReport} */
  const report = await read(`${routerPath(exchange)}?columns=conflict,control_queue`);
  /** @type {Parameters<typeof tabs>[0]} */
  const ownTabs = [
    ['rules', 'router.rules', () => ruleList(exchange, report)],
    Boolean(report.control_queue) && ['control', 'router.refused', () => refusedList(exchange)],
  ];
  return { figures: routerFigures(exchange), ownTabs };
}

export default async function () {
  const path = at`exchanges/${param('vhost')}/${param('name') || 'amq.default'}`;
  /** @type {Exchange} */
  const exchange = await read(`${path}?explain=true`);
  const { vhost, name } = exchange;
  const router = 'router' in exchange && (await routerParts(exchange));
  const bindings = () =>
    bindingList(`${path}/bindings/source`, exchange.may_read && name !== '' && { vhost, source: name });
  /** @type {Parameters<typeof tabs>[0]} */
  const firstTabs = router ? router.ownTabs : [['bindings', 'bindings', bindings]];
  const mayTail = exchange.may_read && (name !== '' || hasTag('administrator'));
  const sections = tabs([
    ...firstTabs,
    ['sources', 'exchange.sources', () => bindingList(`${path}/bindings/destination`, false)],
    mayTail && ['live', 'tail.title', () => liveMessages(vhost, path)],
    ['route', 'exchange.route', () => routeTester({ vhost, exchange: name })],
    ['settings', 'settings', () => settings(exchange, path)],
  ]);
  return [
    heading(
      exchangeName(name),
      badges(badge(exchange.type, 'notice'), featureBadges(exchange), vhostNote(exchange), fileNote(exchange)),
      linkButton(
        withIcon('map', t('map.show')),
        addressOf('map', { vhost, kind: 'exchange', first: name, last: name }),
      ),
    ),
    router && router.figures,
    exchangeFindings(exchange),
    h(
      'div',
      { class: 'exchange-parts', 'data-manual': router && 'content-routing' },
      exchangeChart(path),
      h('div', {}, sections),
    ),
  ];
}
