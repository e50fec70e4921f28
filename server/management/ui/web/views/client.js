import { addressOf, goTo, param } from '../core/address.js';
import { at, read, request, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag, session } from '../core/session.js';
import { bytesPerSecond, sayBytes, sayCount, t } from '../core/words.js';
import {
  badge,
  badges,
  button,
  facts,
  folded,
  heading,
  panel,
  section,
  valueList,
  vhostNote,
} from '../parts/blocks.js';
import { chart, chartPath, chartTitle, rateCurve } from '../parts/chart.js';
import { CHANNEL_COLUMNS, CLIENT_COLUMNS, clientName, clientProperty } from '../parts/client-columns.js';
import { textField } from '../parts/fields.js';
import { formDialog } from '../parts/forms.js';
import { stuckNotes, watchStuckQueues } from '../parts/stuck-clients.js';
import { pagedList } from '../parts/table.js';

/**
 * @param {Client} client
 * @param {string} path
 */
async function closeClient(client, path) {
  /** @type {Channel[]} */
  const channels = await read(`${path}/channels?columns=messages_unacknowledged`);
  const n = channels.reduce((sum, it) => sum + it.messages_unacknowledged, 0);
  const name = clientName(client);
  const reason = textField('reason', { maxlength: 200 }, t('client.reason'));
  formDialog(t('client.close_question', { name, n }), reason.node, t('client.close'), async () => {
    await request('DELETE', withQuery(path, { reason: reason.value }));
    goTo(addressOf('clients'));
    return t('client.closed', { name });
  });
}

/** @param {Client} it */
const details = (it) => [
  facts([
    ['client.id', clientProperty(it, 'client_id')],
    ...CLIENT_COLUMNS.slice(1).map(({ head, cell }) => /** @type {[TextKey, Content]} */ ([head, cell(it)])),
    ['client.mechanism', it.auth_mechanism],
    ['client.frame_max', it.frame_max > 0 && sayBytes(it.frame_max)],
    ['limit.max-channels', it.channel_max > 0 && sayCount(it.channel_max)],
    ['client.cipher', it.ssl_cipher],
    ['client.subject', it.peer_cert_subject],
    ['client.issuer', it.peer_cert_issuer],
    ['client.validity', it.peer_cert_validity],
  ]),
  folded('client.properties', valueList(it.client_properties)),
];

export default async function () {
  const path = at`connections/${param('name')}`;
  /** @type {Client} */
  const client = await read(path);
  return [
    heading(
      clientName(client),
      badges(badge(client.protocol, 'notice'), client.ssl_protocol && badge(t('client.tls')), vhostNote(client)),
      (hasTag('administrator') || client.user === session.name) &&
        button(t('client.close'), () => closeClient(client, path), { class: 'danger' }),
    ),
    watchStuckQueues(),
    live(`${path}?explain=true`, stuckNotes),
    h(
      'div',
      { class: 'halves' },
      panel(live(`${path}?explain=true`, details)),
      chart(
        chartPath(path, 'recv_oct_details,send_oct_details'),
        (/** @type {Client} */ it) => [
          rateCurve('in', it.recv_oct_details, bytesPerSecond),
          rateCurve('out', it.send_oct_details, bytesPerSecond),
        ],
        '',
        chartTitle('chart.network'),
      ),
    ),
    section(
      'channels',
      pagedList({ path: () => `${path}/channels`, columns: CHANNEL_COLUMNS, fields: 'confirm,transactional' }),
    ),
  ];
}
