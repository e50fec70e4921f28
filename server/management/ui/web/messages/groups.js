// The groups of a queue. The broker reads the backlog to count them, so the list is not refreshed automatically.
import { request, withQuery } from '../core/api.js';
import { fill, h } from '../core/dom.js';
import { sayDuration, t } from '../core/words.js';
import { aside, bar, button } from '../parts/blocks.js';
import { clientLink } from '../parts/client-columns.js';
import { numberColumn, table } from '../parts/table.js';

/** @param {MessageGroup} group */
const holders = (group) =>
  group.holders.map((it) => h('div', {}, clientLink({ ...it, name: it.connection_name }), ' ', it.consumer_tag));

/** @type {Column<MessageGroup>[]} */
const COLUMNS = [
  { head: 'held.group', cell: (it) => it.key ?? aside(t('groups.no_key')) },
  numberColumn('waiting', 'messages_ready'),
  numberColumn('unacked', 'messages_unacknowledged'),
  numberColumn('queue.oldest', 'age_ms', sayDuration),
  { head: 'held.by', cell: holders },
];

/** @param {{groups: MessageGroup[], group_count: number, complete: boolean}} answer */
const groupTable = ({ groups, group_count: total, complete }) => [
  !complete && h('p', { class: 'note warning' }, t('groups.incomplete')),
  table(COLUMNS, groups, 'groups.none'),
  total > groups.length && aside(t('groups.largest', { n: groups.length, total })),
];

/** @param {string} path of the queue */
export function groupList(path) {
  const results = h('div');
  const label = t('groups.filter');
  const filter = h('input', { type: 'search', 'aria-label': label, placeholder: label });
  const load = async () => {
    // Each request fills an element of its own, so a late answer cannot replace a newer one.
    const place = h('div', {}, aside(t('groups.counting')));
    fill(results, place);
    try {
      fill(place, groupTable(await request('GET', withQuery(`${path}/groups`, { name: filter.value }))));
    } catch (error) {
      fill(place, h('p', { class: 'note alarm' }, /** @type {Error} */ (error).message));
    }
  };
  filter.onkeydown = (event) => {
    if (event.key === 'Enter') load();
  };
  load();
  return [bar(filter, button(t('groups.reload'), load)), results];
}
