import { addressOf, goTo, param } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { hasTag, loadSession } from '../core/session.js';
import { t, yesOrNo } from '../core/words.js';
import { badge, button, facts, fileNote, heading, panel, tabs } from '../parts/blocks.js';
import { flowChart } from '../parts/chart.js';
import { agreed, deleteButton } from '../parts/forms.js';
import { limitList, permissionTabs } from '../parts/permissions.js';
import { editVhost, vhostSize } from '../parts/vhost-form.js';

/** @param {Vhost} vhost */
function tracingButton({ name, tracing }) {
  const label = t(tracing ? 'vhost.trace_off' : 'vhost.trace_on');
  return button(label, async () => {
    if (!tracing && !(await agreed(t('vhost.trace_question', { name }), label))) return;
    await request('PUT', at`vhosts/${name}`, { tracing: !tracing });
    goTo(addressOf('vhost', { name }));
  });
}

export default async function () {
  const name = param('name');
  const path = at`vhosts/${name}`;
  const limits = (changeable = false) =>
    limitList(
      at`vhost-limits/${name}`,
      ['max-connections', 'max-queues', 'max-bytes', 'max-channels', 'max-consumers', 'max-exchanges', 'max-bindings'],
      changeable,
    );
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
      tracingButton(vhost),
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
        ['size', vhostSize(vhost)],
        ['vhost.type', vhost.default_queue_type.replace('undefined', 'classic')],
        ['vhost.tracing', yesOrNo(vhost.tracing)],
      ]),
    ),
    flowChart(path),
    tabs([...permissionTabs(path, { vhost: name }), ['limits', 'limits', () => limits(!vhost.declared_in)]]),
  ];
}
