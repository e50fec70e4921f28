// All queues, those that need attention first.
import { addressOf, goTo, inChosenVhost, param } from '../core/address.js';
import { at, request, withQuery } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { refreshWith } from '../core/live.js';
import { vhostNames } from '../core/session.js';
import { sayBytes, sayCount, sayDuration, t } from '../core/words.js';
import { aside, badge, bar, button, heading, linkTo, vhostNote } from '../parts/blocks.js';
import { checkField, selectField, textField } from '../parts/fields.js';
import { blaming, fieldGrid, formDialog, previewWhileTyping } from '../parts/forms.js';
import { sayFeatures, settingFields } from '../parts/settings.js';
import { numberColumn, pagedList, rateColumn, textColumn } from '../parts/table.js';
import { requireNew } from '../parts/value-fields.js';

/** @type {Column<Queue>[]} */
const COLUMNS = [
  {
    head: 'name',
    sort: 'name',
    phone: true,
    cell: (it) => [
      linkTo('queue', it),
      ' ',
      it.type === 'stream' && badge(t('stream')),
      it.trouble && badge(t(`trouble.${it.trouble}`), it.severity),
      ' ',
      vhostNote(it),
    ],
  },
  { ...numberColumn('waiting', 'messages_ready'), phone: true },
  numberColumn('unacked', 'messages_unacknowledged'),
  {
    ...numberColumn('queue.change', 'change_per_minute', (n = 0) =>
      t('unit.change', { n: (n > 0 ? '+' : '') + sayCount(n) }),
    ),
    phone: true,
  },
  numberColumn('queue.oldest', 'head_message_age_ms', sayDuration),
  rateColumn('in', 'publish'),
  rateColumn('out', 'deliver_get'),
  numberColumn('consumers', 'consumers'),
  rateColumn('acked', 'ack', true),
  rateColumn('redelivered', 'redeliver', true),
  numberColumn('size', 'message_bytes', sayBytes, true),
  numberColumn('memory', 'memory', sayBytes, true),
  textColumn('type', 'type', true),
  textColumn('policy', 'policy', true),
  { head: 'features', optional: true, sort: 'durable,auto_delete,exclusive', cell: sayFeatures },
];

/** @param {string[]} vhosts */
function addQueue(vhosts) {
  const name = textField('name', { required: true, maxlength: 255 });
  const vhost = selectField('vhost', vhosts);
  const type = selectField('type', [['', t('queue.usual_type')], 'classic', 'quorum', 'stream']);
  const durable = checkField('field.durable', true);
  const autoDelete = checkField('queue.auto_delete');
  const settings = settingFields('x-', () => vhost.value);
  const all = () => ({ ...settings.value, ...(type.value && { 'x-queue-type': type.value }) });
  const showFitting = () => settings.showFor(type.value === 'stream' ? 'streams' : 'queues');
  type.input.oninput = showFitting;
  showFitting();
  const preview = h('div');
  const dialog = formDialog(
    t('queue.add'),
    [fieldGrid(name, vhost, type, durable, autoDelete), settings.node, preview],
    t('add'),
    async () => {
      const path = at`queues/${vhost.value}/${name.value}`;
      await requireNew(name, path);
      await blaming(
        request('PUT', path, { durable: durable.value, auto_delete: autoDelete.value, arguments: all() }),
        ...settings.suspects,
        [/name|refused/, name],
      );
      goTo(addressOf('queue', { vhost: vhost.value, name: name.value, tab: 'settings' }));
      return t('added', { name: name.value });
    },
  );
  previewWhileTyping(dialog, preview, () => [aside(t('queue.arguments')), h('pre', {}, JSON.stringify(all()))]);
}

function quickFilters() {
  const element = bar();
  const show = () =>
    patch(
      element,
      /** @type {const} */ (['grows', 'no_consumer', 'not_empty', 'dead_letters']).map((only) =>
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
    heading(t('queues'), vhosts.length > 0 && button(t('queue.add'), () => addQueue(vhosts))),
    pagedList({
      path: () => withQuery(inChosenVhost('queues'), { only: param('only') }),
      columns: COLUMNS,
      fields: 'vhost,type,trouble,severity',
      order: '-attention',
      controls: quickFilters(),
      empty: 'queues.none',
    }),
  ];
}
