// All queues, those that need attention first.
import { addressOf, goTo, inChosenVhost, param } from '../core/address.js';
import { at, request, withQuery } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { refreshWith } from '../core/live.js';
import { session, vhostNames } from '../core/session.js';
import { sayBytes, sayCount, sayDuration, t } from '../core/words.js';
import { addButton, aside, badge, badges, bar, button, heading, linkTo, vhostNote } from '../parts/blocks.js';
import { FEATURE_FIELDS, featureBadges } from '../parts/features.js';
import { checkField, selectField, textField, withKey } from '../parts/fields.js';
import { blaming, fieldGrid, formDialog, previewWhileTyping } from '../parts/forms.js';
import { highlightJson } from '../parts/json.js';
import { settingFields } from '../parts/setting-fields.js';
import { READY_COLUMN, numberColumn, pagedList, rateColumn, rateTrendColumn, textColumn } from '../parts/table.js';
import { requireNew } from '../parts/value-fields.js';

/** @type {Column<DiagnosedQueue>[]} */
const COLUMNS = [
  {
    head: 'name',
    sort: 'name',
    phone: true,
    cell: (it) => [
      linkTo('queue', it),
      ' ',
      it.loss && [badge(t('trouble.loss'), 'alarm'), ' '],
      it.trouble && badge(t(`trouble.${it.trouble}`), it.severity),
      it.state === 'paused' && it.trouble !== 'paused' && badge(t('trouble.paused'), 'notice'),
      ' ',
      vhostNote(it),
    ],
  },
  {
    head: 'features',
    fields: FEATURE_FIELDS,
    cell: (it) => badges(it.type !== 'classic' && badge(it.type, 'notice'), featureBadges(it)),
  },
  {
    ...READY_COLUMN,
    // A stream keeps messages after they are consumed, so they are no backlog.
    cell: (it) => (it.type === 'stream' ? aside(t('stream.stored', { n: it.messages_ready })) : READY_COLUMN.cell(it)),
  },
  numberColumn('unacked', 'messages_unacknowledged'),
  {
    ...numberColumn('queue.change', 'change_per_minute', (n = 0) =>
      t('unit.change', { n: (n > 0 ? '+' : '') + sayCount(n) }),
    ),
    phone: true,
  },
  numberColumn('queue.oldest', 'head_message_age_ms', sayDuration),
  rateTrendColumn('in', 'publish'),
  rateColumn('out', 'deliver_get'),
  numberColumn('consumers', 'consumers'),
  rateColumn('acked', 'ack', true),
  rateColumn('redelivered', 'redeliver', true),
  numberColumn('size', 'message_bytes', sayBytes, true),
  numberColumn('memory', 'memory', sayBytes, true),
  textColumn('type', 'type', true),
  textColumn('policy', 'policy', true),
  numberColumn('queue.delayed', 'messages_delayed', sayCount, true),
  numberColumn('queue.groups', 'message_groups', sayCount, true),
];

/** @param {string[]} vhosts */
function addQueue(vhosts) {
  const name = textField('name', { required: true, maxlength: 255 });
  const vhost = selectField('vhost', vhosts);
  const type = selectField('type', [['', t('queue.usual_type')], 'classic', 'quorum', 'stream']);
  withKey('x-queue-type', type);
  const durable = withKey('durable', checkField('field.durable', true, t('field.durable_hint')));
  const autoDelete = withKey('auto_delete', checkField('queue.auto_delete', false, t('queue.auto_delete_hint')));
  const flags = fieldGrid(durable, autoDelete);
  const settings = settingFields('argument', () => vhost.value);
  const all = () => settings.valueWith(type.value ? { 'x-queue-type': type.value } : {});
  const showFitting = () => {
    // Quorum queues and streams are always durable, and never auto-delete.
    flags.hidden = type.value === 'quorum' || type.value === 'stream';
    const usual = session.vhosts.find((it) => it.name === vhost.value)?.default_queue_type ?? '';
    const usualApplies = durable.value && !autoDelete.value && ['quorum', 'stream'].includes(usual);
    settings.showFor([type.value || (usualApplies ? usual : 'classic')]);
  };
  for (const { input } of [vhost, type, durable, autoDelete]) input.oninput = showFitting;
  showFitting();
  const preview = h('div');
  const dialog = formDialog(
    t('queue.add'),
    [fieldGrid(name, vhost, type), flags, settings.node, preview],
    t('add'),
    async () => {
      const path = at`queues/${vhost.value}/${name.value}`;
      await requireNew(name, path);
      await blaming(
        request('PUT', path, {
          durable: flags.hidden || durable.value,
          auto_delete: !flags.hidden && autoDelete.value,
          arguments: all(),
        }),
        ...settings.suspects,
        [/name|refused/, name],
      );
      goTo(addressOf('queue', { vhost: vhost.value, name: name.value, tab: 'settings' }));
      return t('added', { name: name.value });
    },
  );
  previewWhileTyping(dialog, preview, () => [
    aside(t('queue.arguments')),
    h('pre', {}, highlightJson(JSON.stringify(all()))),
  ]);
}

function quickFilters() {
  const element = bar();
  const show = () =>
    patch(
      element,
      /** @type {const} */ (['loss', 'grows', 'no_consumer', 'not_empty', 'dead_letters']).map((only) =>
        button(
          t(`trouble.${only}`),
          () => {
            refreshWith({ page: '', only: param('only') !== only && only });
            show();
          },
          { 'aria-pressed': String(param('only') === only) },
        ),
      ),
    );
  show();
  return element;
}

export default function () {
  const vhosts = vhostNames((it) => it.may_declare);
  return [
    heading(t('queues'), vhosts.length > 0 && addButton('queue.add', () => addQueue(vhosts))),
    pagedList({
      path: () => withQuery(inChosenVhost('queues'), { only: param('only') }),
      columns: COLUMNS,
      fields: 'name,vhost,type,state,trouble,severity,loss',
      order: '-attention',
      controls: quickFilters(),
      empty: 'queues.none',
    }),
  ];
}
