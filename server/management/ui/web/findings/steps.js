// The next steps that a finding offers, as buttons.
import { addressOf } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { refresh } from '../core/live.js';
import { hasTag } from '../core/session.js';
import { t } from '../core/words.js';
import { button, linkButton, tell } from '../parts/blocks.js';
import { configurationFileLink } from '../parts/held-changes.js';

/** @type {(label: TextKey, view: string, params?: Params) => Content} */
const open = (label, view, params) => linkButton(t(label), addressOf(view, params));

/**
 * Opens the route tester, which asks at once.
 * @param {string} vhost
 * @param {string} exchange
 * @param {string} [key]
 */
export const routeAddress = (vhost, exchange, key) => addressOf('route', { vhost, exchange, key });

/** @param {Named} queue */
async function resume({ vhost, name }) {
  await request('PUT', at`queues/${vhost}/${name}/resume`);
  tell(t('step.resumed', { name }));
  await refresh();
}

/**
 * Shows where the dead letters would go, and asks before it moves them.
 * @param {Named} queue
 */
async function replay({ vhost, name }) {
  const path = at`queues/${vhost}/${name}`;
  // The first view does not need this module and its forms.
  const { relocate } = await import('../messages/actions.js');
  const outcome = await relocate({ queue: await read(path), path, filter: {}, changed: refresh }, 'redrive');
  if (outcome) tell(outcome);
}

/** @param {FullFinding} it */
function queueSteps(it) {
  const { vhost, name } = it;
  /** @type {(label: TextKey, tab: string) => Content} */
  const tab = (label, which) => open(label, 'queue', { vhost, name, tab: which });
  const consumer = it.connection && open('step.consumer', 'client', { name: it.connection });
  switch (it.trouble) {
    case 'dead_letters_lost':
      return linkButton(t('step.route'), routeAddress(vhost, it.exchange ?? '', it.routing_key));
    case 'full':
    case 'expired':
    case 'rejected':
    case 'delivery_limit':
    case 'queue_deleted':
    case 'undeliverable':
      return [consumer, tab('step.settings', 'settings')];
    case 'read_error':
      return hasTag('administrator') && open('step.log', 'node', { tab: 'log' });
    case 'paused':
      return it.policy ? open('step.policies', 'policies') : button(t('step.resume'), () => resume(it));
    case 'dead_letters':
      return [tab('step.inspect', 'messages'), button(t('step.replay'), () => replay(it))];
    case 'shovel_missing':
      return hasTag('policymaker') && open('step.shovels', 'shovels');
    case 'no_consumer':
      return tab('step.browse', 'messages');
    default:
      return consumer || tab('step.consumers', 'clients');
  }
}

/** @param {FullFinding} it */
function nodeStep(it) {
  if (/^(memory|disk)/.test(it.trouble)) return open('step.largest', 'queues', { in: '', sort: '-messages_ready' });
  if (it.trouble === 'files_near') return open('step.connections', 'clients');
  return hasTag('monitoring') && open('step.node', 'node');
}

/** @param {FullFinding} it */
function clientStep(it) {
  if (it.trouble === 'flapping' && hasTag('administrator'))
    return open('step.log', 'node', { tab: 'log', filter: 'connection' });
  return open('step.connections', 'clients', { sort: it.trouble === 'blocked' ? 'state' : '-connected_at' });
}

/**
 * @param {FullFinding} it
 * @returns {Content}
 */
function objectSteps(it) {
  const { vhost, name } = it;
  if (/^(reload_(failed|pending)|change_held|file_not_applied|entry_skipped)$/.test(it.trouble))
    return configurationFileLink();
  if (/^(config_drift|left_file|file_replaced)$/.test(it.trouble)) return false;
  if (it.kind === 'queue') return queueSteps(it);
  if (it.kind === 'limit') return hasTag('administrator') && open('step.vhost', 'vhost', { name: vhost });
  if (it.kind === 'node') return nodeStep(it);
  if (it.kind === 'vhost') return open('step.largest', 'queues', { in: vhost, sort: '-message_bytes' });
  if (it.kind === 'client') return clientStep(it);
  if (it.kind === 'upstream' || it.trouble === 'no_upstream') return open('step.federation', 'federation');
  if (it.kind === 'shovel') return open('step.shovels', 'shovels');
  if (it.kind === 'policy') return open('step.policies', 'policies');
  if (/^(costly_rule|control_refused|rule_bypassed)$/.test(it.trouble))
    return open('step.rules', 'exchange', { vhost, name });
  return linkButton(t('step.route'), routeAddress(vhost, name, it.unroutable_keys?.[0]?.routing_key));
}

/** @param {FullFinding} it */
async function dismiss({ vhost, name, kind }) {
  await request('DELETE', at`losses/${vhost}/${name || 'amq.default'}?kind=${kind}`);
  await refresh();
}

/** @param {FullFinding} it */
const keptMessages = ({ vhost, name, kind, reason }) =>
  open('step.discarded', 'queue', {
    vhost,
    name: 'leveret.discarded',
    discard_reason: reason,
    discard_kind: kind,
    discard_source: name || 'amq.default',
  });

/** @type {(it: FullFinding) => Content} */
export const nextSteps = (it) => [
  it.kept && keptMessages(it),
  !it.deleted && objectSteps(it),
  it.loss && button(t('step.dismiss'), () => dismiss(it)),
];
