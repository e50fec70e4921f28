import { inChosenVhost } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { governedVhosts } from '../core/session.js';
import { t } from '../core/words.js';
import { addButton, aside, badge, bar, button, fileNote, heading, vhostNote } from '../parts/blocks.js';
import { checkField, selectField, textField, withKey } from '../parts/fields.js';
import { blaming, deleteButton, fieldGrid, formDialog } from '../parts/forms.js';
import { numberColumn, pagedList, textColumn } from '../parts/table.js';
import { jsonField, requireNew } from '../parts/value-fields.js';

/**
 * @param {'src' | 'dest'} side
 * @param {Table} given
 */
function endFields(side, given) {
  const value = (/** @type {string} */ key) => [given[`${side}-${key}`] ?? ''].flat().join(' ');
  const uri = withKey(`${side}-uri`, textField('shovel.uri', { value: value('uri') }, t('shovel.uri_hint')));
  const kind = selectField(
    'type',
    [
      ['queue', t('queue')],
      ['exchange', t('exchange')],
    ],
    `${side}-exchange` in given ? 'exchange' : 'queue',
  );
  const name = textField('shovel.end', { value: value('queue') || value('exchange'), required: side === 'src' });
  const key = withKey(`${side}-exchange-key`, textField('key', { value: value('exchange-key') }));
  const showFitting = () => {
    withKey(`${side}-${kind.value}`, name);
    key.node.hidden = kind.value === 'queue' && !value('exchange-key');
  };
  kind.input.oninput = showFitting;
  showFitting();
  return {
    node: h(
      'fieldset',
      {},
      h('legend', {}, t(side === 'src' ? 'shovel.source' : 'shovel.destination')),
      fieldGrid(uri, kind, name, key),
    ),
    uri,
    /** @param {string} vhost */
    keys: (vhost) => ({
      [`${side}-uri`]: uri.value.trim() ? uri.value.trim().split(/\s+/) : at`amqp:///${vhost}`,
      ...((name.value || kind.value === 'exchange') && { [`${side}-${kind.value}`]: name.value }),
      ...(!key.node.hidden && key.value && { [`${side}-exchange-key`]: key.value }),
    }),
  };
}

/** @param {Shovel} [shovel] */
async function editShovel(shovel) {
  const name = textField('name', { required: true, maxlength: 255, value: shovel?.name, readonly: Boolean(shovel) });
  const vhost = selectField('vhost', shovel ? [shovel.vhost] : governedVhosts());
  const path = () => at`parameters/shovel/${vhost.value}/${name.value}`;
  const { 'src-delete-after': until = 'never', ...given } = shovel ? (await read(path())).value : {};
  const [from, to] = [endFields('src', given), endFields('dest', given)];
  const once = withKey('src-delete-after', checkField('shovel.once', until === 'queue-length'));
  const others = jsonField(
    'setting.others',
    Object.fromEntries(Object.entries(given).filter(([key]) => !/-(uri|queue|exchange|exchange-key)$/.test(key))),
  );
  formDialog(
    t(shovel ? 'shovel.edit' : 'shovel.add'),
    [fieldGrid(name, vhost), from.node, to.node, fieldGrid(once, others)],
    t('save'),
    async () => {
      if (!shovel) await requireNew(name, path());
      const value = {
        'src-delete-after': once.value ? 'queue-length' : typeof until === 'number' ? until : 'never',
        ...others.value,
        ...from.keys(vhost.value),
        ...to.keys(vhost.value),
      };
      await blaming(
        request('PUT', path(), { value }),
        [/src-uri/, from.uri],
        [/dest-uri/, to.uri],
        [/Validation/, others],
      );
      return t('saved');
    },
  );
}

/** @param {Shovel} it */
function shovelActions(it) {
  const path = at`shovels/vhost/${it.vhost}/${it.name}`;
  return bar(
    button(t('shovel.restart'), () => request('DELETE', `${path}/restart`).then(() => refresh())),
    fileNote(it) || [
      button(t('edit'), () => editShovel(it)),
      deleteButton('delete', path, () => t('shovel.delete_question', { name: it.name, n: it.forwarded })),
    ],
  );
}

/** @type {Column<Shovel>[]} */
const COLUMNS = [
  { head: 'name', sort: 'name', cell: (it) => [it.name, ' ', vhostNote(it)] },
  {
    head: 'state',
    sort: 'state',
    cell: (it) => [badge(t(`state.${it.state}`), it.reason ? 'warning' : 'done'), ' ', it.reason],
  },
  { head: 'shovel.source', cell: (it) => [it.src_queue ?? it.src_exchange, ' ', aside(it.src_uri)] },
  { head: 'shovel.destination', cell: (it) => [it.dest_queue ?? it.dest_exchange, ' ', aside(it.dest_uri)] },
  numberColumn('shovel.moved', 'forwarded'),
  textColumn('link.maker', 'maker'),
  { head: 'actions', cell: (it) => governedVhosts().includes(it.vhost) && shovelActions(it) },
];

export default () => [
  heading(t('shovels'), governedVhosts().length > 0 && addButton('shovel.add', () => editShovel())),
  pagedList({ path: () => inChosenVhost('shovels'), columns: COLUMNS, empty: 'shovels.none' }),
];
