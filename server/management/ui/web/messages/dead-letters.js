// Counts the dead letters of a queue by reason and source queue.
import { request } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayCount, sayValue, shortened, t } from '../core/words.js';
import { aside, button } from '../parts/blocks.js';
import { deathsOf } from './message.js';

// The most messages that one request can browse.
const COUNTED = 1000;
const GROUPS_SHOWN = 8;

/** @typedef {{reason: string, died_in: string}} Cause the keys of the API's message filter */

/**
 * Returns one button for each cause, the most frequent first. Pressing the chosen button again clears the choice.
 * @param {string} path of the queue
 * @param {MessageCause | undefined} chosen
 * @param {(cause?: Cause) => unknown} choose
 */
export async function deadLetterSummary(path, chosen, choose) {
  /** @type {Look} */
  const { messages, more } = await request('POST', `${path}/peek`, { count: COUNTED, truncate: 1 });
  /** @type {Map<string, Cause & {count: number}>} */
  const groups = new Map();
  const keyOf = (/** @type {MessageCause} */ cause) => JSON.stringify([cause.reason, cause.died_in]);
  // The chosen cause keeps its button when its last message is gone, so that the choice can be cleared.
  if (chosen) groups.set(keyOf(chosen), { reason: chosen.reason, died_in: chosen.died_in, count: 0 });
  for (const [death] of messages.map(deathsOf).filter((it) => it.length)) {
    const cause = { reason: sayValue(death.reason), died_in: String(death.queue) };
    groups.set(keyOf(cause), { ...cause, count: (groups.get(keyOf(cause))?.count ?? 0) + 1 });
  }
  const isChosen = (/** @type {Cause} */ cause) => chosen !== undefined && keyOf(cause) === keyOf(chosen);
  const shown = [...groups.values()]
    .sort((a, b) => b.count - a.count)
    .filter((it, i) => i < GROUPS_SHOWN || isChosen(it));
  return [
    shown.length > 0 && h('b', {}, t('dead.summary')),
    shown.map(({ count, ...cause }) =>
      button(
        [
          h('b', {}, sayCount(count)),
          ' ',
          t('message.died', { reason: shortened(cause.reason, 32), queue: shortened(cause.died_in, 64) }),
        ],
        () => choose(isChosen(cause) ? undefined : cause),
        { 'aria-pressed': String(isChosen(cause)) },
      ),
    ),
    groups.size > shown.length && aside(t('and_more', { n: groups.size - shown.length })),
    more && shown.length > 0 && aside(t('dead.sample', { n: messages.length })),
  ];
}
