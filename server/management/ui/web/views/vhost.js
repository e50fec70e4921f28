import { addressOf, goTo, param } from '../core/address.js';
import { at, read } from '../core/api.js';
import { hasTag, loadSession } from '../core/session.js';
import { t } from '../core/words.js';
import { badge, button, facts, fileNote, heading, panel, tabs } from '../parts/blocks.js';
import { flowChart } from '../parts/chart.js';
import { deleteButton } from '../parts/forms.js';
import { limitList, permissionTabs } from '../parts/permissions.js';
import { editVhost } from '../parts/vhost-form.js';

export default async function () {
  const name = param('name');
  const path = at`vhosts/${name}`;
  const limits = (changeable = false) =>
    limitList(at`vhost-limits/${name}`, ['max-connections', 'max-queues'], changeable);
  if (!hasTag('administrator')) return [heading(name), limits()];
  /** @type {Vhost} */
  const vhost = await read(`${path}?explain=true`);
  const question = async () =>
    t('vhost.delete_question', {
      name,
      n: (await read(path)).messages,
      queues: (await read(at`queues/${name}?page=1&page_size=1`)).total_count,
    });
  const leave = () => loadSession().then(() => goTo(addressOf('vhosts', { in: '' })));
  return [
    heading(
      name,
      fileNote(vhost) || [
        button(t('vhost.edit'), () => editVhost(vhost)),
        vhost.protected_from_deletion
          ? badge(t('vhost.protected'))
          : deleteButton('vhost.delete', path, question, leave),
      ],
    ),
    panel(
      facts([
        ['description', vhost.description],
        ['tags', vhost.tags.join(', ')],
        ['vhost.type', vhost.default_queue_type.replace('undefined', 'classic')],
      ]),
    ),
    flowChart(path),
    tabs([...permissionTabs(path, { vhost: name }), ['limits', 'limits', () => limits(!vhost.declared_in)]]),
  ];
}
