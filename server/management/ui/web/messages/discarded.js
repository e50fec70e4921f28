// Counts the messages in the queue of discarded messages by reason and source.
import { at, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { sayCount, t } from '../core/words.js';
import { aside, button } from '../parts/blocks.js';
import { sayDiscard } from './message.js';

// Counting reads the messages, and should not keep the user waiting.
const COUNTED = 200_000;
const GROUPS_SHOWN = 30;

/**
 * Returns one button for each group, the largest first. Pressing the chosen button again clears the choice.
 * @param {string} vhost
 * @param {MessageCause | undefined} chosen
 * @param {(cause?: MessageCause) => unknown} choose
 */
export async function discardedSummary(vhost, chosen, choose) {
  /** @type {DiscardedSummary} */
  const { groups, more, searched } = await request('POST', at`discarded/${vhost}/summary`, { count: COUNTED });
  const { discard_reason: reason, discard_kind: kind, discard_source: source } = chosen ?? {};
  const isChosen = (/** @type {Discard} */ it) => it.reason === reason && it.kind === kind && it.source === source;
  // The chosen group keeps its button when its last message is gone, so that the choice can be cleared.
  if (chosen && !groups.some(isChosen)) groups.push({ reason, kind, source, messages: 0 });
  const shown = groups.filter((it, i) => i < GROUPS_SHOWN || isChosen(it));
  /** @param {Discard} it */
  const toggle = (it) =>
    choose(isChosen(it) ? undefined : { discard_reason: it.reason, discard_kind: it.kind, discard_source: it.source });
  return [
    shown.length > 0 && h('b', {}, t('discarded.summary')),
    shown.map((it) =>
      button([h('b', {}, sayCount(it.messages)), ' ', sayDiscard(it)], () => toggle(it), {
        'aria-pressed': String(isChosen(it)),
      }),
    ),
    groups.length > shown.length && aside(t('and_more', { n: groups.length - shown.length })),
    more && aside(t('dead.sample', { n: searched })),
  ];
}
