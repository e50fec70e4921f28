import { addressOf, goTo, param } from '../core/address.js';
import { at, read } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { t } from '../core/words.js';
import { routeTester } from '../messages/route-tester.js';
import { bindingList } from '../parts/bindings.js';
import { badge, exchangeName, facts, heading, tabs, vhostNote } from '../parts/blocks.js';
import { chart, chartPath, rateCurve } from '../parts/chart.js';
import { deleteButton } from '../parts/forms.js';
import { sayFeatures, settingTable } from '../parts/settings.js';

export default async function () {
  const path = at`exchanges/${param('vhost')}/${param('name') || 'amq.default'}`;
  /** @type {Exchange} */
  const exchange = await read(`${path}?explain=true`);
  const { vhost, name } = exchange;
  const question = async () =>
    t('exchange.delete_question', { name, n: (await read(path)).binding_count }) +
    (exchange.type === 'x-delayed-message' ? ` ${t('exchange.delayed')}` : '');
  const settings = () => [
    live(path, (/** @type {Exchange} */ it) => [
      settingTable(it),
      facts([
        ['features', sayFeatures(it)],
        ['policy', it.policy],
      ]),
    ]),
    exchange.may_configure &&
      name &&
      !name.startsWith('amq.') &&
      deleteButton('exchange.delete', path, question, () => goTo(addressOf('exchanges'))),
  ];
  return [
    heading(
      exchangeName(name),
      badge(exchange.type),
      vhostNote(exchange),
      h('a', { href: addressOf('map', { vhost, kind: 'exchange', first: name, last: name }) }, t('map.show')),
    ),
    chart(chartPath(path, 'message_stats'), (/** @type {Exchange} */ { message_stats: stats }) => [
      rateCurve('in', stats?.publish_in_details),
      rateCurve('out', stats?.publish_out_details),
      rateCurve('unroutable', stats?.unroutable_details),
    ]),
    tabs([
      [
        'bindings',
        'bindings',
        () => bindingList(`${path}/bindings/source`, exchange.may_read && name !== '' && { vhost, source: name }),
      ],
      ['sources', 'exchange.sources', () => bindingList(`${path}/bindings/destination`, false)],
      ['route', 'exchange.route', () => routeTester({ vhost, exchange: name })],
      ['settings', 'settings', settings],
    ]),
  ];
}
