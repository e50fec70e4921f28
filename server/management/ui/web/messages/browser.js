// A look at the waiting messages. It stands still until it is asked again, so that it can be read.
import { noteInAddress, param } from '../core/address.js';
import { request } from '../core/api.js';
import { fill, h, patch } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { sayError, t } from '../core/words.js';
import { batchButtons, consumeForm } from './actions.js';
import { bodyBytes, deathsOf, messageDetails } from './message.js';
import { aside, bar, button, saveFile } from '../parts/blocks.js';
import { selectField, textField } from '../parts/fields.js';
import { fieldGrid, form } from '../parts/forms.js';
import { numberField } from '../parts/value-fields.js';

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
 * @param {string} contains what they were searched for
 */
function selectableList(source, messages, contains) {
  if (!messages.length)
    return h('p', { class: 'empty' }, t(contains || param('from') ? 'list.no_match' : 'messages.none'));
  const actions = bar();
  const showActions = () => {
    const ids = messages.filter((_, i) => boxes[i].checked).map((it) => it.id);
    patch(actions, [
      h(
        'b',
        {},
        t(ids.length ? 'messages.selected' : contains ? 'messages.matching' : 'messages.all', { n: ids.length }),
      ),
      batchButtons(
        { ...source, filter: ids.length ? { ids } : { contains } },
        messages.some((it) => deathsOf(it).length),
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
  const text = textField('messages.find', { value: param('find') });
  const order = selectField(
    'messages.order',
    [
      ['', t('messages.forwards')],
      ['back', t('messages.backwards')],
    ],
    param('order'),
  );
  // People count the places of a queue from 1, and a stream has its offsets.
  const base = queue.type === 'stream' ? 0 : 1;
  const from = numberField(
    base ? 'messages.from' : 'messages.from_offset',
    param('from') ? Number(param('from')) : undefined,
    base,
  );
  const output = h('div', { tabindex: -1 });
  const source = { queue, path, changed: () => Promise.all([look(), refresh()]) };

  async function look() {
    const [contains, backwards] = [text.value, Boolean(order.value)];
    if (output.isConnected) noteInAddress({ find: contains, order: order.value, from: from.input.value });
    /** @type {Look} */
    const { messages, more } = await request('POST', `${path}/peek`, {
      count: SHOWN,
      truncate: BYTES_SHOWN,
      filter: { contains },
      backwards,
      position: from.value === undefined ? undefined : from.value - base + Number(backwards),
    });
    const next = () => {
      from.input.value = String(Number(messages.at(-1)?.position) + base + (backwards ? -1 : 1));
      output.focus();
      return look();
    };
    fill(output, [selectableList(source, messages, contains), more && bar(button(t('list.next'), next))]);
  }

  text.input.oninput = order.input.oninput = () => (from.input.value = '');
  look().catch((error) => fill(output, h('p', { class: 'error' }, sayError(error))));
  return [
    form(fieldGrid(text, order, from), t('messages.look'), look, aside(t('messages.harmless'))),
    output,
    queue.type !== 'stream' && consumeForm(source),
  ];
}
