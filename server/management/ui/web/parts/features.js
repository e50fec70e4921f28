// Badges that show at a glance how a queue or an exchange is set up. The tooltip has the keys and their values.
import { saySettings, t } from '../core/words.js';
import { badge } from './blocks.js';

/** The fields of the API that featureBadges() reads. */
export const FEATURE_FIELDS = 'type,durable,auto_delete,exclusive,internal,arguments,effective_policy_definition';

/**
 * Each feature with the keys, without "x-", that belong to it. The first pattern turns the feature on.
 * @type {[TextKey, RegExp, RegExp?][]}
 */
const FEATURES = [
  ['feature.ttl', /^message-ttl$/],
  ['feature.limit', /^max-length(-bytes)?$/, /^overflow$/],
  ['feature.retention', /^(max-age|stream-key-ttl)$/],
  ['feature.dead_letter', /^dead-letter-exchange$/, /^dead-letter-/],
  ['feature.delivery_limit', /^delivery-limit$/],
  ['feature.retry', /^delayed-retry-type$/, /^delayed-retry-/],
  ['feature.groups', /^group-by$/, /^group-/],
  ['feature.rate', /^delivery-rate$/],
  ['feature.priority', /^max-priority$/],
  ['feature.single', /^single-active-consumer$/],
  ['feature.deduplication', /^message-deduplication$/],
  ['feature.expires', /^expires$/],
  ['feature.alternate', /^alternate-exchange$/],
  ['feature.federated', /^federation-upstream/],
];

/** @param {[string, unknown]} setting */
const isOn = ([, value]) => value !== false && value !== 'disabled' && value !== -1;

/**
 * Durable is the usual case, so only its absence gets a badge.
 * @param {Resource} object
 */
export function featureBadges(object) {
  const settings = Object.entries({ ...object.effective_policy_definition, ...object.arguments });
  const matching = (/** @type {RegExp} */ pattern) => settings.filter(([key]) => pattern.test(key.replace(/^x-/, '')));
  return [
    !object.durable && badge(t('feature.transient')),
    /** @type {const} */ (['auto_delete', 'exclusive', 'internal']).map(
      (it) => object[it] && badge(t(`feature.${it}`)),
    ),
    FEATURES.filter(([, pattern]) => matching(pattern).some(isOn)).map(([label, pattern, related = pattern]) =>
      badge(t(label), 'none', saySettings(Object.fromEntries([...matching(pattern), ...matching(related)]))),
    ),
  ];
}
