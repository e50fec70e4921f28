import { addressOf, goTo, param } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { fill, h } from '../core/dom.js';
import { live } from '../core/live.js';
import { session, vhostNames } from '../core/session.js';
import { t, yesOrNo } from '../core/words.js';
import { button, facts, fileNote, heading, panel, tabs } from '../parts/blocks.js';
import { checkField, selectField, textField } from '../parts/fields.js';
import { deleteButton, fieldGrid, form, formDialog } from '../parts/forms.js';
import { limitList, permissionTabs } from '../parts/permissions.js';
import { nameField } from '../parts/value-fields.js';

/** @param {string} path */
async function editUser(path) {
  /** @type {User} */
  const user = await read(path);
  const tags = textField('tags', { value: user.tags.join(', ') }, t('user.tags'));
  const password = textField(
    'user.new_password',
    { type: 'password', autocomplete: 'new-password' },
    t('user.same_password'),
  );
  const without = checkField('user.remove_password');
  formDialog(user.name, fieldGrid(tags, password, without), t('save'), async () => {
    const { password_hash, hashing_algorithm } = await read(path);
    await request('PUT', path, {
      tags: tags.value,
      ...(!without.value && (password.value ? { password: password.value } : { password_hash, hashing_algorithm })),
    });
    return t('saved');
  });
}

/** @param {string} path */
function permissionTest(path) {
  const access = selectField('may.what', [
    ['write', t('may.write')],
    ['read', t('may.read')],
    ['configure', t('may.configure')],
  ]);
  const vhost = selectField('vhost', vhostNames());
  const name = nameField(
    'name',
    () => (access.value === 'write' ? 'exchange' : 'queue'),
    () => vhost.value,
  );
  const key = textField('key');
  const output = h('div', { role: 'status' });
  return [
    form(fieldGrid(access, name, vhost, key), t('may.ask'), async () => {
      const asked = {
        access: access.value,
        vhost: vhost.value,
        name: name.value || 'amq.default',
        routing_key: key.value,
      };
      const { allowed, pattern, topic_pattern } = await request('POST', `${path}/may`, asked);
      const text = allowed
        ? 'may.yes'
        : topic_pattern !== undefined
          ? 'may.no_key'
          : pattern
            ? 'may.no'
            : 'may.nothing';
      fill(
        output,
        h(
          'p',
          { class: `note ${allowed ? 'done' : 'warning'}` },
          t(text, { ...asked, pattern: topic_pattern ?? pattern }),
        ),
      );
    }),
    output,
  ];
}

export default async function () {
  const name = param('name');
  const path = at`users/${name}`;
  /** @type {User} */
  const user = await read(`${path}?explain=true&columns=declared_in`);
  const question = async () =>
    t('user.delete_question', {
      name,
      n: (await read(at`connections/username/${name}?page=1&page_size=1`)).total_count,
    }) + (name === session.name ? ` ${t('user.yourself')}` : '');
  return [
    heading(
      name,
      fileNote(user) || [
        button(t('user.edit'), () => editUser(path)),
        deleteButton('user.delete', path, question, () => goTo(addressOf('users'))),
      ],
    ),
    live(`${path}?explain=true&columns=tags,has_password`, (/** @type {User} */ it) =>
      panel(
        facts([
          ['tags', it.tags.join(', ')],
          ['user.has_password', yesOrNo(it.has_password)],
        ]),
      ),
    ),
    tabs([
      ...permissionTabs(path, { user: name }),
      [
        'limits',
        'limits',
        () => limitList(at`user-limits/${name}`, ['max-connections', 'max-channels'], !user.declared_in),
      ],
      ['test', 'may', () => permissionTest(path)],
    ]),
  ];
}
