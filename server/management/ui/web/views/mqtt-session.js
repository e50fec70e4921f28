import { param } from '../core/address.js';
import { at, read } from '../core/api.js';
import { live } from '../core/live.js';
import { sayCount, sayTime, t } from '../core/words.js';
import { mqttFacts, mqttSubscriptions, presenceBadge, sayExpiry } from '../mqtt/session.js';
import { badge, badges, facts, heading, linkTo, panel, vhostNote } from '../parts/blocks.js';

/** @param {MqttSession} session */
function sessionFacts(session) {
  const { connection, vhost, queue } = session;
  return facts([
    ['state', presenceBadge(session)],
    ['mqtt.expiry', sayExpiry(session)],
    ['waiting', sayCount(session.messages_ready)],
    ['unacked', sayCount(session.messages_unacknowledged)],
    ['queue', queue && linkTo('queue', { vhost, name: queue })],
    ['mqtt.connection', connection && linkTo('client', connection)],
    ['user', connection?.user],
    ['node.protocol', connection?.protocol],
    ['client.since', connection && sayTime(connection.connected_at)],
    ...(connection?.mqtt ? mqttFacts(connection.mqtt) : []),
  ]);
}

export default async function () {
  const path = at`mqtt/sessions/${param('vhost')}/${param('name')}`;
  /** @type {MqttSession} */
  const session = await read(path);
  return [
    heading(session.client_id, badges(badge(t('mqtt.session'), 'notice'), vhostNote(session))),
    panel(live(path, sessionFacts)),
    mqttSubscriptions(session.vhost, session.client_id),
  ];
}
