import { addressOf, goTo, inChosenVhost } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { vhostNames } from '../core/session.js';
import { t } from '../core/words.js';
import { addButton, aside, badge, badges, heading, linkTo, vhostNote } from '../parts/blocks.js';
import { FEATURE_FIELDS, featureBadges } from '../parts/features.js';
import { checkField, selectField, textField, withKey } from '../parts/fields.js';
import { blaming, fieldGrid, formDialog } from '../parts/forms.js';
import { settingFields } from '../parts/setting-fields.js';
import { numberColumn, pagedList, rateColumn, rateTrendColumn, textColumn } from '../parts/table.js';
import { requireNew } from '../parts/value-fields.js';

/** @param {Exchange} exchange */
const cacheNote = ({ deduplication: cache }) =>
  cache && aside(t('exchange.cached_values', { n: cache.values, persistence: cache.persistence }));

/** @type {Column<Exchange>[]} */
const COLUMNS = [
  { head: 'name', sort: 'name', phone: true, cell: (it) => [linkTo('exchange', it), ' ', vhostNote(it)] },
  { head: 'type', sort: 'type', phone: true, cell: (it) => badge(it.type, 'notice') },
  {
    head: 'features',
    fields: `${FEATURE_FIELDS},deduplication`,
    cell: (it) => badges(featureBadges(it), cacheNote(it)),
  },
  { ...rateTrendColumn('in', 'received'), phone: true },
  rateColumn('chart.routed', 'routed'),
  rateColumn('chart.unmatched', 'unmatched'),
  numberColumn('bindings', 'binding_count'),
  textColumn('policy', 'policy', true),
];

/** @param {string[]} vhosts */
async function addExchange(vhosts) {
  /** @type {Overview} */
  const { exchange_types } = await read('overview?columns=exchange_types');
  const name = textField('name', { required: true, maxlength: 255 });
  const vhost = selectField('vhost', vhosts);
  const type = selectField(
    'type',
    // Only a federation link has a use for this type.
    exchange_types.map((it) => it.name).filter((it) => it !== 'x-federation-upstream'),
    'topic',
  );
  const durable = withKey('durable', checkField('field.durable', true, t('field.durable_hint')));
  const autoDelete = withKey('auto_delete', checkField('exchange.auto_delete', false, t('exchange.auto_delete_hint')));
  const internal = withKey('internal', checkField('exchange.internal', false, t('exchange.internal_hint')));
  const settings = settingFields('argument', () => vhost.value);
  const showFitting = () => settings.showFor(['exchange', type.value]);
  type.input.oninput = showFitting;
  showFitting();
  formDialog(
    t('exchange.add'),
    [fieldGrid(name, vhost, type), fieldGrid(durable, autoDelete, internal), settings.node],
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
          arguments: settings.value,
        }),
        ...settings.suspects,
        [/name|refused/, name],
      );
      goTo(addressOf('exchange', { vhost: vhost.value, name: name.value }));
      return t('added', { name: name.value });
    },
  );
}

export default function () {
  const vhosts = vhostNames((it) => it.may_declare);
  return [
    heading(t('exchanges'), vhosts.length > 0 && addButton('exchange.add', () => addExchange(vhosts))),
    pagedList({ path: () => inChosenVhost('exchanges'), columns: COLUMNS, fields: 'vhost', order: '-binding_count' }),
  ];
}
