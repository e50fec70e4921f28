import { addressOf, goTo, param } from '../core/address.js';
import { at, read, request, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag, session, vhostNames } from '../core/session.js';
import { bytesPerSecond, sayBytes, sayCount, t } from '../core/words.js';
import { mqttFacts, mqttSubscriptions } from '../mqtt/session.js';
import { amqp10Sessions } from '../parts/amqp10-sessions.js';
import {
  badge,
  badges,
  button,
  facts,
  folded,
  heading,
  linkTo,
  panel,
  section,
  valueList,
  vhostNote,
} from '../parts/blocks.js';
import { chart, chartPath, chartTitle, rateCurve } from '../parts/chart.js';
import { CHANNEL_COLUMNS, CLIENT_COLUMNS, clientName, clientProperty } from '../parts/client-columns.js';
import { textField } from '../parts/fields.js';
import { formDialog } from '../parts/forms.js';
import { stompSubscriptions } from '../parts/stomp-subscriptions.js';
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

/** @param {Client} client */
const seesSession = (client) => vhostNames().includes(client.vhost);

/**
 * @param {Client} it
 * @param {TextKey[]} omitted
 * @returns {[TextKey, Content][]}
 */
const columnFacts = (it, omitted = []) =>
  CLIENT_COLUMNS.slice(1)
    .filter(({ head }) => !omitted.includes(head))
    .map(({ head, cell }) => [head, cell(it)]);

/**
 * @param {Client} it
 * @returns {[TextKey, Content][]}
 */
function protocolFacts(it) {
  if (it.mqtt) {
    const name = it.mqtt.client_id;
    return [
      ['client.id', seesSession(it) ? linkTo('mqtt-session', { vhost: it.vhost, name }) : name],
      ...columnFacts(it, ['channels', 'client.consumes', 'client.publishes', 'client.heartbeat']),
      ...mqttFacts(it.mqtt),
      ['mqtt.packet_max', sayBytes(it.frame_max)],
    ];
  }
  if (it.container_id !== undefined) {
    return [
      ['amqp10.container', it.container_id],
      ...columnFacts(it, ['channels']),
      ['client.frame_max', sayBytes(it.frame_max)],
    ];
  }
  return [
    ['client.id', clientProperty(it, 'client_id')],
    ['stomp.session', it.stomp?.session_id],
    ...columnFacts(it, it.stomp && ['channels', 'client.consumes', 'client.library']),
    ['client.frame_max', it.frame_max > 0 && sayBytes(it.frame_max)],
    ['limit.max-channels', !it.stomp && it.channel_max > 0 && sayCount(it.channel_max)],
  ];
}

/**
 * @param {Client} client
 * @param {string} path
 */
function channelsOrSubscriptions(client, path) {
  if (client.mqtt) return seesSession(client) && mqttSubscriptions(client.vhost, client.mqtt.client_id);
  if (client.container_id !== undefined) return amqp10Sessions(client);
  if (client.stomp) return stompSubscriptions(client);
  return section(
    'channels',
    pagedList({ path: () => `${path}/channels`, columns: CHANNEL_COLUMNS, fields: 'confirm,transactional' }),
  );
}

/** @param {Client} it */
const details = (it) => [
  facts([
    ...protocolFacts(it),
    ['client.mechanism', it.auth_mechanism],
    ['client.cipher', it.ssl_cipher],
    ['client.subject', it.peer_cert_subject],
    ['client.issuer', it.peer_cert_issuer],
    ['client.validity', it.peer_cert_validity],
  ]),
  !it.mqtt && !it.stomp && folded('client.properties', valueList(it.client_properties)),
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
    channelsOrSubscriptions(client, path),
  ];
}
