import { inChosenVhost, param } from '../core/address.js';
import { at } from '../core/api.js';
import { t } from '../core/words.js';
import { heading, tabs } from '../parts/blocks.js';
import { CHANNEL_COLUMNS, CLIENT_COLUMNS, CONSUMER_COLUMNS } from '../parts/client-columns.js';
import { watchStuckQueues } from '../parts/stuck-clients.js';
import { pagedList } from '../parts/table.js';

/** @param {string} list */
const pathOf = (list) => () => (param('in') ? at`vhosts/${param('in')}/${list}` : list);

export default () => [
  heading(t('clients')),
  watchStuckQueues(),
  tabs([
    [
      'connections',
      'connections',
      () =>
        pagedList({
          path: pathOf('connections'),
          columns: CLIENT_COLUMNS,
          fields: 'name,user,vhost,peer_port,first_channels,container_id,client_properties.client_id',
          order: 'user_provided_name',
          empty: 'clients.none',
        }),
    ],
    [
      'channels',
      'channels',
      () => pagedList({ path: pathOf('channels'), columns: CHANNEL_COLUMNS, fields: 'confirm,transactional' }),
    ],
    [
      'consumers',
      'consumers',
      () => pagedList({ path: () => inChosenVhost('consumers'), columns: CONSUMER_COLUMNS, empty: 'consumers.none' }),
    ],
  ]),
];
