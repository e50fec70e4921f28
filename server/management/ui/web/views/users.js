import { at, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { vhostNames } from '../core/session.js';
import { t, yesOrNo } from '../core/words.js';
import { addButton, badge, badges, folded, heading, linkTo } from '../parts/blocks.js';
import { linkList } from '../parts/client-columns.js';
import { makeField, selectField, textField } from '../parts/fields.js';
import { blaming, fieldGrid, formDialog } from '../parts/forms.js';
import { patternFields } from '../parts/permissions.js';
import { pagedList } from '../parts/table.js';
import { requireNew } from '../parts/value-fields.js';

/**
 * Tags, and the patterns for configure, write and read.
 * @type {Record<string, string[]>}
 */
const ROLES = {
  application: ['', '.*', '.*', '.*'],
  reader: ['management', '', '', '.*'],
  watcher: ['monitoring', '', '', ''],
  administrator: ['administrator', '.*', '.*', '.*'],
};

function addUser() {
  const name = textField('name', { required: true, maxlength: 255 });
  const password = textField('password', { type: 'password', autocomplete: 'new-password' }, t('user.no_password'));
  const vhost = selectField('vhost', [...vhostNames(), ['', t('user.no_access')]], vhostNames()[0]);
  const role = makeField(
    'role',
    h(
      'select',
      {},
      Object.keys(ROLES).map((value) => h('option', { value }, t(/** @type {TextKey} */ (`role.${value}`)))),
    ),
    String,
    (value) => t(/** @type {TextKey} */ (`role.${value}.about`)),
  );
  const tags = textField('tags');
  const hash = textField('user.hash');
  const patterns = patternFields({});
  const applyRole = () => [tags, ...patterns.all].forEach(({ input }, i) => (input.value = ROLES[role.value][i]));
  role.input.onchange = applyRole;
  applyRole();
  let made = '';
  formDialog(
    t('user.add'),
    [fieldGrid(name, password), fieldGrid(vhost, role), folded('more', fieldGrid(...patterns.all, tags, hash))],
    t('add'),
    async () => {
      const path = at`users/${name.value}`;
      // The user is there already if an earlier try has failed at the permission.
      if (made !== path) await requireNew(name, path);
      await blaming(
        request('PUT', path, { password: password.value, password_hash: hash.value, tags: tags.value }),
        [/hash/, hash],
        [/name/, name],
      );
      made = path;
      if (vhost.value)
        await blaming(
          request('PUT', at`permissions/${vhost.value}/${name.value}`, patterns.value),
          ...patterns.suspects,
        );
      return t('added', { name: name.value });
    },
  );
}

/** @type {Column<User>[]} */
const COLUMNS = [
  {
    head: 'name',
    sort: 'name',
    cell: (it) => [linkTo('user', it), it.declared_in && [' ', badge(t('user.of_file'), 'notice')]],
  },
  { head: 'tags', sort: 'tags', cell: (it) => badges(it.tags.map((tag) => badge(tag, 'notice'))) },
  {
    head: 'vhosts',
    sort: 'vhosts',
    cell: (it) => linkList('vhost', '', it.vhosts) || badge(t('user.no_access'), 'warning'),
  },
  { head: 'user.has_password', cell: (it) => yesOrNo(it.has_password) },
];

export default () => [
  heading(t('users'), addButton('user.add', addUser)),
  pagedList({ path: () => 'users', columns: COLUMNS, fields: 'has_password,declared_in' }),
];
