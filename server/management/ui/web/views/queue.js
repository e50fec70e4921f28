// One queue: first the reason for its state.
import { addressOf, goTo, param } from '../core/address.js';
import { at, read, request, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live, refresh } from '../core/live.js';
import { sayBytes, sayCount, sayDuration, t } from '../core/words.js';
import { messageBrowser } from '../messages/browser.js';
import { groupList } from '../messages/groups.js';
import { routeTester } from '../messages/route-tester.js';
import { bindingList } from '../parts/bindings.js';
import { aside, badge, badges, button, facts, fileNote, heading, linkButton, panel } from '../parts/blocks.js';
import { section, tabs, tell, vhostNote, withIcon } from '../parts/blocks.js';
import { flowChart } from '../parts/chart.js';
import { ADDRESS_COLUMN, CONSUMER_COLUMNS, clientLink } from '../parts/client-columns.js';
import { featureBadges } from '../parts/features.js';
import { checkField } from '../parts/fields.js';
import { agreed, deleteButton } from '../parts/forms.js';
import { notInForce } from '../parts/held-changes.js';
import { sayFeatures, settingTable } from '../parts/settings.js';
import { numberColumn, pagedList, table, textColumn } from '../parts/table.js';

/** @param {string} path */
async function purge(path) {
  /** @type {Queue} */
  const { name, messages_ready: n, messages_unacknowledged: held, keeps_purged: keeps } = await read(path);
  if (!n) return tell(t('messages.none'));
  const question = t(keeps ? 'queue.purge_question_kept' : 'queue.purge_question', { n, name });
  const text = held ? `${question} ${t('queue.purge_rest', { held })}` : question;
  const keep = checkField('queue.purge_keep', true);
  if (!(await agreed(text, t('remove.verb', { n }), keeps ? keep.node : ''))) return;
  await request('DELETE', `${path}/contents${keep.value ? '' : '?keep=false'}`);
  tell(t('queue.purged', { name }));
  goTo();
}

/** @param {string} path */
async function deletionQuestion(path) {
  /** @type {Queue} */
  const { name, messages, messages_dlx: dead = 0, messages_waiting: waiting = 0, consumers } = await read(path);
  return t('queue.delete_question', { name, n: messages + dead + waiting, consumers });
}

/**
 * @param {string} path
 * @param {Queue} queue
 */
function pauseButton(path, { name, state, paused_by_policy: policy }) {
  if (policy) return aside(t('queue.paused_by', { name: policy }));
  /** @type {(verb: string, outcome: TextKey) => Promise<void>} */
  const send = async (verb, outcome) => {
    await request('PUT', `${path}/${verb}`);
    tell(t(outcome, { name }));
    await refresh();
  };
  const pause = async () => {
    if (await agreed(t('queue.pause_question', { name }), t('queue.pause'), h('p', {}, t('queue.pause_effect'))))
      await send('pause', 'queue.paused');
  };
  return state === 'paused'
    ? button(withIcon('play', t('queue.resume')), () => send('resume', 'queue.resumed'), { class: 'primary' })
    : button(withIcon('pause', t('queue.pause')), pause);
}

const SUMMARY_FIELDS = [
  'name,type,arguments,effective_policy_definition,state,paused_by_policy,reason,severity,consumers,first_offset,next_offset,segments',
  'messages_ready,messages_unacknowledged,head_message_age_ms,message_bytes',
  'messages_delayed,messages_unmatched,message_groups,rule_work_exceeded,loss',
].join();

/**
 * @param {Queue} queue
 * @param {string} key without "x-"
 */
const uses = ({ arguments: given, effective_policy_definition: policy = {} }, key) =>
  `x-${key}` in given || key in policy;

/** @param {DiagnosedQueue} it */
const summary = (it) => [
  h('p', { class: `note reason ${it.loss ? 'alarm' : it.severity}` }, it.reason),
  facts(
    [
      [it.type === 'stream' ? 'messages' : 'waiting', sayCount(it.messages_ready)],
      ['unacked', it.type !== 'stream' && sayCount(it.messages_unacknowledged)],
      ['queue.delayed', uses(it, 'delayed-retry-type') && sayCount(it.messages_delayed)],
      ['queue.groups', uses(it, 'group-by') && sayCount(it.message_groups)],
      ['queue.unmatched', Boolean(it.messages_unmatched) && sayCount(it.messages_unmatched)],
      ['queue.work_exceeded', Boolean(it.rule_work_exceeded) && sayCount(it.rule_work_exceeded)],
      ['stream.first', it.first_offset],
      ['stream.next', it.next_offset],
      ['stream.segments', it.segments],
      ['queue.oldest', sayDuration(it.head_message_age_ms)],
      ['consumers', sayCount(it.consumers)],
      ['size', sayBytes(it.message_bytes)],
    ],
    'tiles',
  ),
];

/** @param {Queue} it */
const clients = (it) => [
  section(
    'consumers',
    table(
      CONSUMER_COLUMNS.filter((column) => column.head !== 'queue'),
      it.consumer_details,
      'consumers.none',
    ),
  ),
  it.positions &&
    section(
      'stream.positions',
      table(
        [
          textColumn('consumer.tag', 'consumer_tag'),
          numberColumn('offset', 'offset'),
          numberColumn('stream.lag', 'offset_lag'),
        ],
        it.positions,
      ),
    ),
  section(
    'publishers',
    table(
      [{ head: 'client', cell: clientLink }, textColumn('user', 'user'), ADDRESS_COLUMN],
      it.publishers,
      'queue.no_publishers',
    ),
  ),
];

/** @param {Queue} it */
const settings = (it) => [
  settingTable(it),
  notInForce(it),
  panel(
    facts([
      ['type', it.type],
      ['features', sayFeatures(it)],
      ['queue.owner', it.owner_pid_details?.name],
      ['policy', it.policy],
      ['policy.operator', it.operator_policy],
      ['queue.persistent', sayCount(it.messages_persistent)],
      ['queue.paged', sayCount(it.messages_paged_out)],
      ['memory', sayBytes(it.memory)],
    ]),
  ),
];

/** @type {Column<Held>[]} */
const HELD_COLUMNS = [
  { head: 'message', cell: (it) => `#${it.id}` },
  { head: 'held.by', cell: (it) => clientLink({ ...it, name: it.connection_name }) },
  textColumn('consumer.tag', 'consumer_tag'),
  numberColumn('channel', 'channel'),
  numberColumn('held.for', 'held_ms', sayDuration),
];

export default async function () {
  const path = at`queues/${param('vhost')}/${param('name')}`;
  const explained = (columns = '') => withQuery(path, { explain: true, columns });
  /** @type {Queue} */
  const queue = await read(explained());
  const { vhost, name } = queue;
  const overview = explained(SUMMARY_FIELDS);
  const heldColumns = queue.message_groups ? [...HELD_COLUMNS, textColumn('held.group', 'group')] : HELD_COLUMNS;
  const heldList = () => pagedList({ path: () => `${path}/unacked`, columns: heldColumns, empty: 'held.none' });
  const leave = () => goTo(addressOf('queues'));
  const isRoutable = !queue.holds_discards;
  const sections = tabs([
    queue.may_read && ['messages', 'messages', () => messageBrowser(queue, path)],
    ['held', 'unacked', () => [h('p', { class: 'faint' }, t('held.about')), heldList()]],
    queue.may_read && uses(queue, 'group-by') && ['groups', 'groups', () => groupList(path)],
    ['clients', 'clients', () => live(explained('consumer_details,publishers,positions'), clients)],
    isRoutable && [
      'bindings',
      'bindings',
      () => bindingList(`${path}/bindings`, queue.may_write && { vhost, destination: name }),
    ],
    isRoutable && queue.may_send && ['publish', 'publish', () => routeTester({ vhost, exchange: '', key: name })],
    [
      'settings',
      'settings',
      () => [
        live(explained(), settings),
        queue.may_configure && deleteButton('queue.delete', path, () => deletionQuestion(path), leave),
      ],
    ],
  ]);
  const isStream = queue.type === 'stream';
  const clientId = name.match(/^mqtt-subscription-(.+)qos1$/s)?.[1];
  return [
    heading(
      name,
      badges(
        badge(queue.type, 'notice'),
        queue.durable && badge(t('feature.durable')),
        featureBadges(queue),
        vhostNote(queue),
        fileNote(queue),
      ),
      clientId &&
        linkButton(withIcon('device', t('mqtt.session')), addressOf('mqtt-session', { vhost, name: clientId })),
      linkButton(withIcon('map', t('map.show')), addressOf('map', { vhost, kind: 'queue', first: name, last: name })),
      queue.may_configure &&
        !isStream &&
        !queue.exclusive &&
        isRoutable &&
        live(overview, (/** @type {Queue} */ it) => pauseButton(path, it)),
      queue.may_read && !isStream && button(t('queue.purge'), () => purge(path), { class: 'danger' }),
    ),
    live(overview, summary),
    // The charts are beside or below the tabs, so that the messages are visible without scrolling.
    h(
      'div',
      { class: 'with-side', 'data-manual': isStream ? 'streams' : !isRoutable && 'discarded-messages' },
      h('div', {}, sections),
      h('div', {}, flowChart(path, isStream ? 'messages' : 'waiting')),
    ),
  ];
}
