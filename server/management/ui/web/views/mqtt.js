import { inChosenVhost, param } from '../core/address.js';
import { withQuery } from '../core/api.js';
import { refreshWith } from '../core/live.js';
import { t } from '../core/words.js';
import { retainedTree } from '../mqtt/retained-tree.js';
import { presenceBadge, sayExpiry } from '../mqtt/session.js';
import { chooser, heading, linkTo, nowrap, tabs, vhostNote } from '../parts/blocks.js';
import { numberColumn, pagedList } from '../parts/table.js';

/** @type {Column<MqttSession>[]} */
const SESSION_COLUMNS = [
  {
    head: 'client.id',
    phone: true,
    cell: (it) => [linkTo('mqtt-session', { vhost: it.vhost, name: it.client_id }), ' ', vhostNote(it)],
  },
  { head: 'state', phone: true, cell: presenceBadge },
  { head: 'user', cell: (it) => it.connection?.user },
  { head: 'node.protocol', cell: (it) => nowrap(it.connection?.protocol) },
  { head: 'mqtt.will', cell: (it) => it.connection?.mqtt?.will?.topic },
  { head: 'mqtt.expiry', cell: sayExpiry },
  numberColumn('subscriptions', 'subscriptions'),
  { ...numberColumn('waiting', 'messages_ready'), phone: true },
  numberColumn('unacked', 'messages_unacknowledged'),
];

const sessionList = () =>
  pagedList({
    path: () =>
      withQuery(inChosenVhost('mqtt/sessions'), { connected: param('only') && String(param('only') !== 'offline') }),
    columns: SESSION_COLUMNS,
    controls: chooser(
      'mqtt.only',
      [
        ['', t('mqtt.only.all')],
        ['connected', t('mqtt.only.connected')],
        ['offline', t('mqtt.only.offline')],
      ],
      param('only'),
      (only) => refreshWith({ only, page: '' }),
    ),
    empty: 'mqtt.sessions.none',
  });

export default () => [
  heading(t('mqtt')),
  tabs([
    ['sessions', 'mqtt.sessions', sessionList],
    ['retained', 'retained', retainedTree],
  ]),
];
