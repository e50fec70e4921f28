// Permissions and limits, as the views of users and of vhosts share them.
import { at, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { live, refresh } from '../core/live.js';
import { loadSession, vhostNames } from '../core/session.js';
import { sayBytes, sayCount, t } from '../core/words.js';
import { aside, bar, button, facts, fileNote, linkTo, panel } from './blocks.js';
import { selectField, textField, withKey } from './fields.js';
import { blaming, deleteButton, fieldGrid, formDialog } from './forms.js';
import { pagedList, textColumn } from './table.js';
import { nameField, numberField, sizeField } from './value-fields.js';

/** @param {Partial<Permission>} given */
export function patternFields(given) {
  const [configure, write, reading] = /** @type {const} */ (['configure', 'write', 'read']).map((it) =>
    textField(`access.${it}`, { value: given[it] }, t('access.hint')),
  );
  return {
    all: [configure, write, reading],
    get value() {
      return { configure: configure.value, write: write.value, read: reading.value };
    },
    /** @type {[RegExp, Field<unknown>][]} */
    suspects: [
      [/configure should/, configure],
      [/write should/, write],
      [/read should/, reading],
    ],
  };
}

/**
 * @param {string} list
 * @param {Partial<Permission>} given
 */
function editPermission(list, given) {
  const user = nameField(
    'user',
    () => 'user',
    () => '',
    { required: true, value: given.user, readonly: Boolean(given.user) },
  );
  const vhost = selectField('vhost', given.vhost ? [given.vhost] : vhostNames());
  const exchange = nameField(
    'exchange',
    () => 'exchange',
    () => vhost.value,
    { required: true, value: given.exchange, readonly: Boolean(given.exchange) },
  );
  const patterns = patternFields(given);
  formDialog(
    t('permission.set'),
    [fieldGrid(user, vhost), fieldGrid(list === 'permissions' ? patterns.all[0] : exchange, ...patterns.all.slice(1))],
    t('save'),
    async () => {
      await blaming(
        request('PUT', at`${list}/${vhost.value}/${user.value}`, { ...patterns.value, exchange: exchange.value }),
        ...patterns.suspects,
        [/not_found/, user],
      );
      await loadSession();
      return t('saved');
    },
  );
}

/**
 * @param {string} path of the user or the vhost
 * @param {string} list
 * @param {{user?: string, vhost?: string}} owner
 */
function permissionList(path, list, owner) {
  /** @type {(access: 'configure' | 'write' | 'read') => Column<Permission>} */
  const pattern = (access) => ({
    head: `access.${access}`,
    cell: (it) => (it[access] ? h('code', {}, it[access]) : t('access.nothing')),
  });
  const actions = (/** @type {Permission} */ it) =>
    fileNote(it) ||
    bar(
      button(t('edit'), () => editPermission(list, it)),
      deleteButton(
        'delete',
        at`${list}/${it.vhost}/${it.user}/${it.exchange ?? ''}`,
        () =>
          t(it.exchange ? 'permission.topic_question' : 'permission.question', {
            user: it.user,
            vhost: it.vhost,
            exchange: it.exchange ?? '',
          }),
        () => loadSession().then(() => refresh()),
      ),
    );
  const other = owner.user ? 'vhost' : 'user';
  /** @type {Column<Permission>[]} */
  const columns = [
    { head: other, cell: (it) => linkTo(other, { name: it[other] }) },
    list === 'permissions' ? pattern('configure') : textColumn('exchange', 'exchange'),
    pattern('write'),
    pattern('read'),
    { head: 'actions', cell: actions },
  ];
  return pagedList({
    path: () => `${path}/${list}`,
    columns,
    controls: button(t('permission.set'), () => editPermission(list, owner)),
  });
}

/**
 * @param {string} path
 * @param {`max-${'connections' | 'channels' | 'queues' | 'bytes' | 'consumers' | 'exchanges' | 'bindings'}`[]} names
 * @param {boolean} changeable
 */
export function limitList(path, names, changeable) {
  /** @param {Record<string, number>} limits */
  const edit = (limits) => {
    const fields = names.map((name) => {
      const field = name === 'max-bytes' ? sizeField : numberField;
      return withKey(name, field(`limit.${name}`, limits[name] >= 0 ? limits[name] : undefined));
    });
    formDialog(t('limits'), [fieldGrid(...fields), aside(t('limits.hint'))], t('save'), async () => {
      for (const [i, { value }] of fields.entries())
        await request(value === undefined ? 'DELETE' : 'PUT', `${path}/${names[i]}`, { value });
      return t('saved');
    });
  };
  /** @type {(name: string, limit: number) => string} */
  const say = (name, limit) => (limit >= 0 ? (name === 'max-bytes' ? sayBytes : sayCount)(limit) : t('no_limit'));
  return live(path, (/** @type {{value: Record<string, number>}[]} */ [{ value } = { value: {} }]) => [
    panel(facts(names.map((name) => [`limit.${name}`, say(name, value[name])]))),
    changeable && button(t('limits.edit'), () => edit(value)),
  ]);
}

/**
 * @param {string} path
 * @param {{user?: string, vhost?: string}} owner
 * @returns {[string, TextKey, () => Content][]}
 */
export const permissionTabs = (path, owner) => [
  ['permissions', 'permissions', () => permissionList(path, 'permissions', owner)],
  ['topics', 'permissions.topics', () => permissionList(path, 'topic-permissions', owner)],
];
