// The bindings of a queue or an exchange.
import { at, read, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayValue, t } from '../core/words.js';
import { ruleCode } from '../rules/syntax.js';
import { addButton, badge, fileNote, linkTo } from './blocks.js';
import { FieldError, selectField, textField } from './fields.js';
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

/** @param {Binding} binding */
function conditionCell(binding) {
  const { 'x-rule': rule, ...others } = binding.arguments;
  if (typeof rule !== 'string') return h('code', {}, sayBinding(binding));
  return [ruleCode(rule), ' ', h('code', { class: 'faint' }, sayBinding({ ...binding, arguments: others }))];
}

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
  { head: 'binding.condition', sort: 'routing_key', cell: conditionCell },
  {
    head: 'actions',
    cell: (it) =>
      fileNote(it) ||
      (it.may_unbind &&
        deleteButton('unbind', `${pathOf(it)}/${encodeURIComponent(it.properties_key)}`, () =>
          t('unbind.question', { from: it.source, to: it.destination, key: sayValue(sayBinding(it)) }),
        )),
  },
];

/** @typedef {{vhost: string, source?: string, destination?: string}} End the exchange, or the queue, that is shown */

/**
 * Finds the rule in what someone has typed as the arguments of a binding: plain text, or the value of any argument.
 * @param {Field<Table>} field
 */
function typedRule(field) {
  try {
    return Object.values(field.value).find((value) => typeof value === 'string');
  } catch {
    return field.input.value;
  }
}

/**
 * With a rule that is ignored, the binding would get messages that its author meant to filter out.
 * @param {Field<Table>} field
 * @param {Exchange} source
 */
function refuseRule(field, { name, type, arguments: settings }) {
  const takesRules = /^(direct|fanout|topic|headers)$/.test(String(settings['x-delayed-type'] ?? type));
  // A headers exchange compares the arguments that do not begin with x-.
  const ignored = type === 'headers' ? /^x-rules?$/i : /^(x[-_]?)?rules?$/i;
  const key = Object.keys(field.value).find((it) => ignored.test(it) && !(takesRules && it === 'x-rule'));
  if (key) throw new FieldError(field, t('binding.ignores_rule', { name, type, key }));
}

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
  const fields = fieldGrid(other, ...(source ? [kind] : []), key, more);
  const dialog = formDialog(t('binding.add'), fields, t('bind'), async () => {
    const name = await other.existing();
    const ends = { vhost, source: source ?? name, destination: destination ?? name, destination_type: kind.value };
    /** @type {Exchange} */
    const exchange = await read(at`exchanges/${vhost}/${ends.source}?disable_stats=true`);
    if ('router' in exchange) {
      const { openRuleEditor } = await import('../rules/editor.js');
      const start = { destination: ends.destination, rule: typedRule(more) || key.value };
      dialog.close();
      await openRuleEditor({ vhost, router: ends.source, start, note: t('binding.is_router', { name: ends.source }) });
      return undefined;
    }
    refuseRule(more, exchange);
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
  pagedList({
    path: () => path,
    columns: COLUMNS,
    empty: 'binding.none',
    controls: end && addButton('binding.add', () => addBinding(end)),
  });
