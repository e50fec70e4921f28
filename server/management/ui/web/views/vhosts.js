import { hasTag } from '../core/session.js';
import { t } from '../core/words.js';
import { aside, button, heading, linkTo } from '../parts/blocks.js';
import { numberColumn, pagedList, rateColumn, textColumn } from '../parts/table.js';
import { editVhost } from '../parts/vhost-form.js';

/** @type {Column<Vhost>[]} */
const COLUMNS = [
  {
    head: 'name',
    sort: 'name',
    phone: true,
    cell: (it) => [linkTo('vhost', it), ' ', aside(it.tags.join(', '))],
  },
  textColumn('description', 'description'),
  { ...numberColumn('waiting', 'messages_ready'), phone: true },
  numberColumn('unacked', 'messages_unacknowledged'),
  rateColumn('in', 'publish'),
  rateColumn('out', 'deliver_get'),
];

export default () => [
  heading(t('vhosts'), hasTag('administrator') && button(t('vhost.add'), () => editVhost())),
  pagedList({ path: () => 'vhosts', columns: COLUMNS, fields: 'tags' }),
];
