// Browses the ready messages. The list does not refresh by itself, so that it can be read.
import { noteInAddress, param } from '../core/address.js';
import { request } from '../core/api.js';
import { fill, h, patch } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { sayError, t } from '../core/words.js';
import { batchButtons, consumeForm } from './actions.js';
import { deadLetterSummary } from './dead-letters.js';
import { discardedSummary } from './discarded.js';
import { bodyBytes, deathsOf, messageDetails } from './message.js';
import { aside, bar, button, chooser, saveFile } from '../parts/blocks.js';
import { lineInput } from '../parts/fields.js';
import { form } from '../parts/forms.js';

const SHOWN = 20;
const BYTES_SHOWN = 32_000;

/**
 * @param {string} path
 * @param {Message} message
 */
async function downloadBody(path, { id }) {
  /** @type {Look} */
  const { messages } = await request('POST', `${path}/peek`, { filter: { ids: [id] }, encoding: 'base64' });
  if (!messages.length) throw new Error(t('move.nothing'));
  saveFile(`message-${id}`, bodyBytes(messages[0]));
}

/**
 * @param {Omit<Batch, 'filter'>} source
 * @param {Message[]} messages
 * @param {Record<string, string>} filter what they were searched for
 */
function selectableList(source, messages, filter) {
  const filtered = Object.values(filter).some(Boolean);
  if (!messages.length)
    return h('p', { class: 'empty' }, t(filtered || param('from') ? 'list.no_match' : 'messages.none'));
  const actions = h('div', { class: 'bar batch' });
  const showActions = () => {
    const ids = messages.filter((_, i) => boxes[i].checked).map((it) => it.id);
    patch(actions, [
      h(
        'b',
        {},
        t(ids.length ? 'messages.selected' : filtered ? 'messages.matching' : 'messages.all', { n: ids.length }),
      ),
      batchButtons(
        { ...source, filter: ids.length ? { ids } : filter },
        messages.some((it) => deathsOf(it).length && !it.discard),
      ),
    ]);
  };
  /** @type {HTMLInputElement[]} */
  const boxes = messages.map(({ id }) =>
    h('input', { type: 'checkbox', 'aria-label': t('message.select', { id: String(id) }), onchange: showActions }),
  );
  showActions();
  return [
    actions,
    h(
      'ul',
      { class: 'rows messages' },
      messages.map((it, i) =>
        h(
          'li',
          {},
          boxes[i],
          messageDetails(
            it,
            button(t('message.download'), () => downloadBody(source.path, it)),
          ),
        ),
      ),
    ),
  ];
}

/**
 * @param {Queue} queue
 * @param {string} path
 */
export function messageBrowser(queue, path) {
  /** @type {(label: TextKey, attributes: Attributes) => HTMLInputElement} */
  const input = (label, attributes) => lineInput({ 'aria-label': t(label), placeholder: t(label), ...attributes });
  const text = input('messages.find', { type: 'search', value: param('find') });
  const rule = input('discarded.rule', {
    type: 'search',
    placeholder: t('discarded.rule_example'),
    value: queue.holds_discards ? param('rule') : '',
  });
  // People count the positions in a queue from 1, and a stream has its offsets.
  const base = queue.type === 'stream' ? 0 : 1;
  const from = input(base ? 'messages.from' : 'messages.from_offset', {
    type: 'number',
    min: base,
    value: param('from'),
  });
  const fromStart = () => (from.value = '');
  const orders = [
    ['', t('messages.forwards')],
    ['back', t('messages.backwards')],
  ];
  const order = chooser('messages.order', orders, param('order'), fromStart);
  const causeKeys = queue.holds_discards ? ['discard_source', 'discard_kind', 'discard_reason'] : ['died_in', 'reason'];
  let cause = param(causeKeys[0]) ? Object.fromEntries(causeKeys.map((key) => [key, param(key)])) : undefined;
  const causeParams = () => Object.fromEntries(causeKeys.map((key) => [key, cause?.[key]]));
  const summary = h('div', { class: 'bar dead-letters', hidden: true });
  const output = h('div', { tabindex: -1 });
  const source = { queue, path, changed: () => Promise.all([look(), refresh()]) };

  /** @param {typeof cause} chosen */
  function chooseCause(chosen) {
    const before = cause;
    cause = chosen;
    fromStart();
    // A client can write any reason into x-death, and the broker refuses to filter by an unknown one.
    return look().catch((error) => {
      cause = before;
      noteInAddress(causeParams());
      throw error;
    });
  }

  async function look() {
    const filter = { contains: text.value, ...cause, ...(rule.value && { rule: rule.value }) };
    const backwards = Boolean(order.value);
    if (output.isConnected)
      noteInAddress({
        find: text.value,
        order: order.value,
        from: from.value,
        rule: rule.value,
        ...causeParams(),
      });
    /** @type {Look} */
    const { messages, more, undecided } = await request('POST', `${path}/peek`, {
      count: SHOWN,
      truncate: BYTES_SHOWN,
      filter,
      backwards,
      position: from.value ? Number(from.value) - base + Number(backwards) : undefined,
    });
    const next = () => {
      from.value = String(Number(messages.at(-1)?.position) + base + (backwards ? -1 : 1));
      output.focus();
      return look();
    };
    if (queue.holds_discards) {
      patch(summary, await discardedSummary(queue.vhost, cause, chooseCause));
    } else if (cause || !summary.hidden || messages.some((it) => deathsOf(it).length)) {
      patch(summary, await deadLetterSummary(path, cause, chooseCause));
    }
    summary.hidden = !summary.hasChildNodes();
    // The button that was pressed is about to be replaced.
    if (output.contains(document.activeElement)) output.focus();
    fill(output, [
      undecided !== undefined && h('p', { class: 'note warning' }, t('discarded.undecided', { n: undecided })),
      selectableList(source, messages, filter),
      bar(more && button(t('list.next'), next), aside(t('messages.harmless'))),
    ]);
  }

  text.oninput = rule.oninput = fromStart;
  look().catch((error) => fill(output, h('p', { class: 'error' }, sayError(error))));
  return [
    h('div', { class: 'message-search' }, form([text, queue.holds_discards && rule, order, from], t('messages.look'), look)),
    summary,
    output,
    queue.type !== 'stream' && !queue.holds_discards && consumeForm(source),
  ];
}
