// The counts of scatter-gather requests.
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { sayBytes, sayCount, t } from '../core/words.js';
import { facts, panel } from './blocks.js';

export const gatherCounts = () => [
  h('p', { class: 'faint' }, t('gathers.about')),
  live('overview?columns=gathers', (/** @type {Overview} */ { gathers }) => {
    /** @type {(name: GatherCount) => [TextKey, Content]} */
    const counted = (name) => [`gathers.${name}`, sayCount(gathers[name])];
    return [
      facts(
        [counted('open'), ['memory', sayBytes(gathers.memory_bytes)], counted('started'), counted('completed')],
        'tiles',
      ),
      panel(
        facts(
          /** @type {const} */ ([
            'timed_out',
            'truncated',
            'abandoned',
            'refused',
            'late_replies',
            'dropped_answers',
          ]).map(counted),
        ),
      ),
    ];
  }),
];
