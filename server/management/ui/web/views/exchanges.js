import { addressOf, goTo, inChosenVhost } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { vhostNames } from '../core/session.js';
import { t } from '../core/words.js';
import { button, heading, linkTo, vhostNote } from '../parts/blocks.js';
import { checkField, selectField, textField } from '../parts/fields.js';
import { blaming, fieldGrid, formDialog } from '../parts/forms.js';
import { sayFeatures } from '../parts/settings.js';
import { numberColumn, pagedList, rateColumn, textColumn } from '../parts/table.js';
import { jsonField, nameField, requireNew } from '../parts/value-fields.js';

/** @type {Column<Exchange>[]} */
const COLUMNS = [
  { head: 'name', sort: 'name', phone: true, cell: (it) => [linkTo('exchange', it), ' ', vhostNote(it)] },
  { ...textColumn('type', 'type'), phone: true },
  { ...rateColumn('in', 'publish_in'), phone: true },
  rateColumn('out', 'publish_out'),
  rateColumn('unroutable', 'unroutable'),
  numberColumn('bindings', 'binding_count'),
  textColumn('policy', 'policy', true),
  { head: 'features', optional: true, sort: 'durable,auto_delete,internal', cell: sayFeatures },
];

/** @param {string[]} vhosts */
async function addExchange(vhosts) {
  /** @type {Overview} */
  const { exchange_types } = await read('overview?columns=exchange_types');
  const name = textField('name', { required: true, maxlength: 255 });
  const vhost = selectField('vhost', vhosts);
  const type = selectField(
    'type',
    exchange_types.map((it) => it.name),
    'topic',
  );
  const durable = checkField('field.durable', true);
  const autoDelete = checkField('exchange.auto_delete');
  const internal = checkField('exchange.internal');
  const alternate = nameField(
    'alternate',
    () => 'exchange',
    () => vhost.value,
  );
  const more = jsonField('arguments');
  formDialog(
    t('exchange.add'),
    fieldGrid(name, vhost, type, durable, autoDelete, internal, alternate, more),
    t('add'),
    async () => {
      const path = at`exchanges/${vhost.value}/${name.value}`;
      await requireNew(name, path);
      await blaming(
        request('PUT', path, {
          type: type.value,
          durable: durable.value,
          auto_delete: autoDelete.value,
          internal: internal.value,
          arguments: { ...more.value, ...(alternate.value && { 'alternate-exchange': alternate.value }) },
        }),
        [/arg/, more],
        [/./, name],
      );
      goTo(addressOf('exchange', { vhost: vhost.value, name: name.value }));
      return t('added', { name: name.value });
    },
  );
}

export default function () {
  const vhosts = vhostNames((it) => it.may_declare);
  return [
    heading(t('exchanges'), vhosts.length > 0 && button(t('exchange.add'), () => addExchange(vhosts))),
    pagedList({ path: () => inChosenVhost('exchanges'), columns: COLUMNS, fields: 'vhost', order: '-binding_count' }),
  ];
}
