import { addressOf, goTo } from '../core/address.js';
import { at, request } from '../core/api.js';
import { loadSession } from '../core/session.js';
import { sayBytes, t } from '../core/words.js';
import { checkField, selectField, textField, withKey } from './fields.js';
import { blaming, fieldGrid, formDialog } from './forms.js';
import { requireNew } from './value-fields.js';

/** @param {Vhost} vhost */
export const vhostSize = ({ message_bytes: size, max_bytes: limit }) =>
  limit === undefined ? sayBytes(size) : t('vhost.size', { size: sayBytes(size), limit: sayBytes(limit) });

/** @param {Vhost} [vhost] */
export function editVhost(vhost) {
  const name = textField('name', { required: true, maxlength: 255, value: vhost?.name, readonly: Boolean(vhost) });
  const description = textField('description', { value: vhost?.description });
  const tags = textField('tags', { value: vhost?.tags.join(', ') });
  const type = selectField('vhost.type', [['', t('unset')], 'classic', 'quorum', 'stream'], vhost?.default_queue_type);
  const guarded = checkField('vhost.protected', vhost?.protected_from_deletion);
  withKey('default_queue_type', type);
  withKey('protected_from_deletion', guarded);
  formDialog(
    t(vhost ? 'vhost.edit' : 'vhost.add'),
    fieldGrid(name, description, tags, type, guarded),
    t('save'),
    async () => {
      const path = at`vhosts/${name.value}`;
      if (!vhost) await requireNew(name, path);
      await blaming(
        request('PUT', path, {
          description: description.value,
          tags: tags.value,
          default_queue_type: type.value,
          protected_from_deletion: guarded.value,
        }),
        [/name/, name],
      );
      await loadSession();
      goTo(addressOf('vhost', { name: name.value }));
      return t('saved');
    },
  );
}
