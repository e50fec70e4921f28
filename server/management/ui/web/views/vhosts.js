import { hasTag } from '../core/session.js';
import { t } from '../core/words.js';
import { addButton, aside, heading, linkTo } from '../parts/blocks.js';
import { READY_COLUMN, numberColumn, pagedList, rateColumn, rateTrendColumn, textColumn } from '../parts/table.js';
import { editVhost, vhostSize } from '../parts/vhost-form.js';

/** @type {Column<Vhost>[]} */
const COLUMNS = [
  {
    head: 'name',
    sort: 'name',
    phone: true,
    cell: (it) => [linkTo('vhost', it), ' ', aside(it.tags.join(', '))],
  },
  textColumn('description', 'description'),
  READY_COLUMN,
  numberColumn('unacked', 'messages_unacknowledged'),
  { head: 'size', number: true, sort: 'message_bytes', cell: vhostSize },
  rateTrendColumn('in', 'publish'),
  rateColumn('out', 'deliver_get'),
];

export default () => [
  heading(t('vhosts'), hasTag('administrator') && addButton('vhost.add', () => editVhost())),
  pagedList({ path: () => 'vhosts', columns: COLUMNS, fields: 'tags,max_bytes' }),
];
