// The live messages of an exchange. The tail is read while this view is in the document, and closed afterwards.
import { at, request } from '../core/api.js';
import { fill, h } from '../core/dom.js';
import { sayError, t } from '../core/words.js';
import { aside, badge, badges, button, linkTo } from '../parts/blocks.js';
import { textField } from '../parts/fields.js';
import { blaming, form } from '../parts/forms.js';
import { messageDetails } from './message.js';

const POLL_INTERVAL_MS = 500;
const MAX_ROWS = 100;
const MAX_QUEUE_LINKS = 5;

/**
 * @param {string} vhost
 * @param {TailSample} sample
 */
function sampleRow(vhost, sample) {
  const queues = sample.queues.slice(0, MAX_QUEUE_LINKS);
  const more = sample.queue_count - queues.length;
  return h(
    'li',
    {},
    aside(new Date(sample.time_ms).toLocaleTimeString(t('number.locale'), { hourCycle: 'h23' })),
    messageDetails(sample),
    badges(
      queues.length > 0 && aside(t('tail.to')),
      queues.map((name) => linkTo('queue', { vhost, name })),
      more > 0 && aside(t('tail.more', { n: more })),
      sample.delayed ? badge(t('tail.delayed')) : !sample.queue_count && badge(t('tail.no_queue'), 'warning'),
    ),
  );
}

/**
 * @param {string} vhost
 * @param {string} path of the exchange
 */
export function liveMessages(vhost, path) {
  const rule = textField('tail.rule', { placeholder: 'body.total > 100' }, t('tail.rule_hint'));
  const status = h('p', { class: 'faint', role: 'status' }, t('tail.about'));
  const warnings = h('div');
  const list = h('ul', { class: 'rows messages' });
  const stopButton = button(t('tail.stop'), () => stop(t('tail.stopped')), { disabled: true });
  let openTail = '';

  /** @param {Content} reason */
  function stop(reason) {
    // If this request fails, the broker ends the tail after ten seconds.
    if (openTail) request('DELETE', openTail).catch(() => {});
    openTail = '';
    stopButton.disabled = true;
    fill(status, reason);
  }

  /** @param {TailSample[]} samples */
  function show(samples) {
    for (const sample of samples.slice(-MAX_ROWS)) list.prepend(sampleRow(vhost, sample));
    // A message that the user has opened stays.
    for (const row of [...list.children].slice(MAX_ROWS)) if (!row.querySelector('[open]')) row.remove();
  }

  /** @param {string} tail */
  async function poll(tail) {
    if (tail !== openTail) return;
    if (!list.isConnected) return stop('');
    try {
      /** @type {{messages: TailSample[], skipped: boolean}} */
      const batch = await request('GET', tail);
      if (tail !== openTail) return;
      show(batch.messages);
      if (batch.skipped) fill(status, t('tail.skipped'));
      setTimeout(() => poll(tail), POLL_INTERVAL_MS);
    } catch (error) {
      if (tail === openTail) stop(h('span', { class: 'error' }, sayError(error)));
    }
  }

  async function start() {
    const filter = rule.value.trim() ? { rule: rule.value } : {};
    /** @type {{id: string, warnings: string[]}} */
    const opened = await blaming(request('POST', `${path}/tails`, filter), [/rule/, rule]);
    stop(t('tail.running', { n: MAX_ROWS }));
    fill(list, '');
    fill(
      warnings,
      opened.warnings.map((text) => h('p', {}, text)),
    );
    openTail = path + at`/tails/${opened.id}`;
    stopButton.disabled = false;
    await poll(openTail);
  }

  return h(
    'div',
    { class: 'tail', 'data-manual': 'tracing' },
    form([rule.node, warnings], t('tail.start'), start, stopButton),
    status,
    list,
  );
}
