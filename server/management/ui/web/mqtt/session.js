// The facts and subscriptions of an MQTT client, for the pages of its session and of its connection.
import { at } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayBytes, sayCount, sayDuration, spellDuration, t, yesOrNo } from '../core/words.js';
import { badge, badges, section } from '../parts/blocks.js';
import { pagedList } from '../parts/table.js';

/** @param {MqttSession} session */
export const presenceBadge = ({ connected }) =>
  connected ? badge(t('mqtt.connected'), 'done') : badge(t('mqtt.offline'), 'warning');

/** @param {MqttSession} session */
export function sayExpiry({ persistent, expiry_ms: ms }) {
  if (!persistent) return t('mqtt.expiry.at_once');
  return ms ? t('mqtt.expiry.after', { time: sayDuration(ms) }) : t('mqtt.expiry.never');
}

/** @param {MqttWill} will */
const willSummary = (will) => [
  h('code', {}, will.topic),
  ' ',
  badges(
    badge(t('mqtt.qos_level', { n: will.qos })),
    badge(sayBytes(will.payload_bytes)),
    will.retain && badge(t('mqtt.will.retained')),
    will.delay_s > 0 && badge(t('mqtt.will.delay', { time: spellDuration(will.delay_s * 1000) })),
  ),
];

/**
 * @param {MqttDetails} mqtt
 * @returns {[TextKey, Content][]}
 */
export const mqttFacts = (mqtt) => [
  ['mqtt.keep_alive', mqtt.keep_alive_s ? spellDuration(mqtt.keep_alive_s * 1000) : t('no')],
  ['mqtt.clean_start', yesOrNo(mqtt.clean_start)],
  ['mqtt.in_flight_max', sayCount(mqtt.prefetch)],
  ['mqtt.will', mqtt.will ? willSummary(mqtt.will) : t('no')],
];

/** @type {Column<MqttSubscription>[]} */
const SUBSCRIPTION_COLUMNS = [
  { head: 'mqtt.filter', cell: (it) => h('code', {}, it.filter) },
  { head: 'mqtt.qos', sort: 'qos', cell: (it) => it.qos },
  {
    head: 'mqtt.options',
    cell: (it) =>
      badges(
        it.no_local && badge(t('mqtt.no_local')),
        it.retain_as_published && badge(t('mqtt.retain_as_published')),
        it.retain_handling !== 0 && badge(t(`mqtt.retain_handling.${it.retain_handling}`)),
      ),
  },
  { head: 'subscription.id', cell: (it) => it.subscription_id },
];

/**
 * @param {string} vhost
 * @param {string} clientId
 */
export const mqttSubscriptions = (vhost, clientId) =>
  section(
    'subscriptions',
    pagedList({
      path: () => at`mqtt/sessions/${vhost}/${clientId}/subscriptions`,
      columns: SUBSCRIPTION_COLUMNS,
      empty: 'subscriptions.none',
    }),
  );
