// The subscriptions of a STOMP connection.
import { at } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayCount, t } from '../core/words.js';
import { linkTo, section } from './blocks.js';
import { numberColumn, pagedList, textColumn } from './table.js';

/** @param {Client} client */
export function stompSubscriptions({ name, vhost }) {
  /** @type {Column<StompSubscription>[]} */
  const columns = [
    { head: 'stomp.destination', sort: 'destination', cell: (it) => h('code', {}, it.destination) },
    textColumn('subscription.id', 'id'),
    textColumn('stomp.ack', 'ack'),
    { head: 'queue', cell: (it) => linkTo('queue', { vhost, name: it.queue }) },
    { head: 'stomp.selector', cell: (it) => it.selector && h('code', {}, it.selector) },
    numberColumn('prefetch', 'prefetch_count', (n) => (n ? sayCount(n) : t('no_limit'))),
  ];
  const path = () => at`connections/${name}/stomp-subscriptions`;
  return section('subscriptions', pagedList({ path, columns, empty: 'subscriptions.none' }));
}
