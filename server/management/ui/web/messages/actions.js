// What can be done with some messages of a queue. Each change is first tried without effect, and shown.
import { request } from '../core/api.js';
import { fill, h } from '../core/dom.js';
import { t } from '../core/words.js';
import { messageDetails } from './message.js';
import { button, folded, saveFile, tell } from '../parts/blocks.js';
import { selectField } from '../parts/fields.js';
import { agreed, blaming, fieldGrid, form, formDialog } from '../parts/forms.js';
import { numberColumn, table } from '../parts/table.js';
import { nameField, numberField } from '../parts/value-fields.js';

/** @type {Column<Relocation['destinations'][0]>[]} */
const DESTINATION_COLUMNS = [
  { head: 'to', cell: (it) => it.queue },
  numberColumn('messages', 'matched'),
  numberColumn('consumers', 'consumers'),
];
/** @type {Column<Relocation['destinations'][0]>} */
const PROBLEM_COLUMN = { head: 'remark', cell: (it) => it.problem && t('move.stay', { problem: it.problem }) };

/**
 * Returns what has happened; nothing if the user says no.
 * @param {Batch} batch
 * @param {'move' | 'copy' | 'redrive' | 'remove'} verb
 * @param {{destination?: string, count?: number, route?: boolean}} terms
 */
export async function relocate({ queue, path, filter, changed }, verb, terms = {}) {
  /** @type {Relocation} */
  const plan = await request('POST', `${path}/${verb}`, { filter, ...terms, dry_run: true });
  if (!plan.matched) throw new Error(t('move.nothing'));
  const values = {
    n: plan.done,
    from: queue.name,
    to: terms.destination ?? '',
    consumers: plan.destinations[0]?.consumers,
  };
  const problems = plan.destinations.some((it) => it.problem) ? [PROBLEM_COLUMN] : [];
  const details = [
    terms.destination && h('p', {}, t(values.consumers ? 'move.consumers' : 'move.no_consumer', values)),
    (verb === 'redrive' || problems.length > 0) && table([...DESTINATION_COLUMNS, ...problems], plan.destinations),
    (verb === 'redrive' || verb === 'move') && !queue.holds_discards && h('p', {}, t('move.may_refuse', values)),
  ];
  const wording = verb !== 'redrive' || !queue.holds_discards ? verb : terms.route ? 'reroute' : 'restore';
  if (!(await agreed(t(`${wording}.question`, values), t(`${wording}.verb`, values), details))) return undefined;
  // More may have come meanwhile than the question has named.
  /** @type {Relocation} */
  const result = await request('POST', `${path}/${verb}`, { filter, ...terms, count: plan.matched });
  await changed();
  return [
    t(`${wording}.done`, { n: result.done, left: result.messages_ready }),
    ...result.destinations.map(({ problem }) => problem && t('move.rest', { problem })),
    result.also_consumed && t('move.twice', { n: result.also_consumed }),
  ]
    .filter(Boolean)
    .join(' ');
}

/**
 * @param {Batch} batch
 * @param {'move' | 'copy'} verb
 */
function askWhereTo(batch, verb) {
  const to = nameField(
    'move.to',
    () => 'queue',
    () => batch.queue.vhost,
    { required: true },
  );
  const most = numberField('move.most', undefined, 1);
  formDialog(t(verb), fieldGrid(to, most), t('continue'), async () =>
    blaming(relocate(batch, verb, { destination: await to.existing(), count: most.value }), [/queue/, to]),
  );
}

/** @param {Batch} batch */
async function download({ queue, path, filter }) {
  /** @type {Message[]} */
  const all = [];
  let more = true;
  while (more && all.length < 10_000 && all.reduce((sum, it) => sum + it.payload_bytes, 0) < 50e6) {
    /** @type {Look} */
    const look = await request('POST', `${path}/peek`, {
      filter,
      count: 1000,
      position: (all.at(-1)?.position ?? -1) + 1,
    });
    all.push(...look.messages);
    more = look.more;
  }
  saveFile(`${queue.name}.json`, JSON.stringify(all, null, 1));
  if (more) tell(t('download.cut', { n: all.length }), 'warning');
}

/**
 * @param {Batch} batch
 * @param {boolean} hasDeadLetters
 */
export function batchButtons(batch, hasDeadLetters) {
  /** @param {'redrive' | 'remove'} verb */
  const atOnce = (verb, terms = {}) => async () => {
    const outcome = await relocate(batch, verb, terms);
    if (outcome) tell(outcome);
  };
  const mayLeave = batch.queue.type !== 'stream';
  return [
    batch.queue.may_send && [
      batch.queue.holds_discards && [
        button(t('restore'), atOnce('redrive')),
        button(t('reroute'), atOnce('redrive', { route: true })),
      ],
      mayLeave && button(t('move'), () => askWhereTo(batch, 'move')),
      button(t('copy'), () => askWhereTo(batch, 'copy')),
      mayLeave && hasDeadLetters && button(t('redrive'), atOnce('redrive')),
    ],
    button(t('download'), () => download(batch)),
    mayLeave && button(t('delete'), atOnce('remove'), { class: 'danger' }),
  ];
}

/**
 * A real delivery, which is the way to try a dead letter path.
 * @param {Omit<Batch, 'filter'>} batch
 */
export function consumeForm({ queue, path, changed }) {
  const most = numberField('consume.count', 1, 1);
  const ways = /** @type {const} */ (['ack_requeue_true', 'reject_requeue_false', 'ack_requeue_false']);
  const way = selectField(
    'consume.then',
    ways.map((it) => [it, t(`consume.${it}`)]),
  );
  const output = h('ul', { class: 'rows messages' });
  return folded(
    'consume',
    form(fieldGrid(most, way), t('consume.verb'), async () => {
      const n = most.value ?? 1;
      const fate = t(`consume.${/** @type {typeof ways[number]} */ (way.value)}`);
      if (!(await agreed(t('consume.question', { n, name: queue.name, fate }), t('consume.verb')))) return;
      /** @type {Message[]} */
      const taken = await request('POST', `${path}/get`, { count: n, ackmode: way.value, encoding: 'auto' });
      fill(
        output,
        taken.map((it) => h('li', {}, messageDetails(it))),
      );
      await changed();
    }),
    output,
  );
}
