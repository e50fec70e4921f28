// Leads to the queue of discarded messages of each vhost.
import { read } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayCount, t } from '../core/words.js';
import { heading, linkTo } from '../parts/blocks.js';
import { table, textColumn } from '../parts/table.js';

/** @type {Column<Queue>[]} */
const COLUMNS = [
  { head: 'name', cell: (it) => linkTo('queue', it) },
  textColumn('vhost', 'vhost'),
  { head: 'discarded', cell: (it) => sayCount(it.messages) },
];

export default async () => {
  /** @type {{items: Queue[]}} */
  const { items } = await read('queues?page=1&page_size=500&name=leveret.discarded&explain=true');
  const queues = items.filter((it) => it.name === 'leveret.discarded');
  return [
    heading(t('discarded')),
    h('p', { class: 'faint' }, t('discarded.about')),
    queues.length > 0 && table(COLUMNS, queues),
  ];
};
