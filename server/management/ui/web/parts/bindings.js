// The bindings of a queue or an exchange.
import { at, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayValue, t } from '../core/words.js';
import { badge, button, linkTo } from './blocks.js';
import { selectField, textField } from './fields.js';
import { blaming, deleteButton, fieldGrid, formDialog } from './forms.js';
import { pagedList } from './table.js';
import { jsonField, nameField } from './value-fields.js';

/** @param {Binding} binding */
export const sayBinding = (binding) =>
  [binding.routing_key, ...Object.entries(binding.arguments).map(([key, value]) => `${key}: ${sayValue(value)}`)]
    .filter(Boolean)
    .join(', ');

/** @param {Pick<Binding, 'vhost' | 'source' | 'destination'> & {destination_type: string}} it */
const pathOf = (it) => at`bindings/${it.vhost}/e/${it.source}/${it.destination_type[0]}/${it.destination}`;

/** @type {Column<Binding>[]} */
const COLUMNS = [
  { head: 'from', sort: 'source', cell: ({ vhost, source }) => linkTo('exchange', { vhost, name: source }) },
  {
    head: 'to',
    sort: 'destination',
    cell: (it) => [
      linkTo(it.destination_type, { vhost: it.vhost, name: it.destination }),
      ' ',
      it.destination_type === 'exchange' && badge(t('exchange')),
    ],
  },
  { head: 'binding.condition', sort: 'routing_key', cell: (it) => h('code', {}, sayBinding(it)) },
  {
    head: 'actions',
    cell: (it) =>
      it.may_unbind &&
      deleteButton('unbind', `${pathOf(it)}/${encodeURIComponent(it.properties_key)}`, () =>
        t('unbind.question', { from: it.source, to: it.destination, key: sayValue(sayBinding(it)) }),
      ),
  },
];

/** @typedef {{vhost: string, source?: string, destination?: string}} End the exchange, or the queue, that is shown */

/** @param {End} end */
function addBinding({ vhost, source, destination }) {
  const kind = selectField('binding.kind', [
    ['queue', t('queue')],
    ['exchange', t('exchange')],
  ]);
  const other = nameField(
    source ? 'to' : 'binding.from',
    () => (source ? kind.value : 'exchange'),
    () => vhost,
    { required: true },
  );
  const key = textField('key', { maxlength: 255 });
  const more = jsonField('arguments');
  formDialog(t('binding.add'), fieldGrid(other, ...(source ? [kind] : []), key, more), t('bind'), async () => {
    const name = await other.existing();
    const ends = { vhost, source: source ?? name, destination: destination ?? name, destination_type: kind.value };
    await blaming(
      request('POST', pathOf(ends), { routing_key: key.value, arguments: more.value }),
      [/refused/, other],
      [/x-/, more],
      [/./, key],
    );
    return t('binding.added', ends);
  });
}

/**
 * @param {string} path
 * @param {End | false} end false: none may be added
 */
export const bindingList = (path, end) =>
  pagedList({ path: () => path, columns: COLUMNS, controls: end && button(t('binding.add'), () => addBinding(end)) });
