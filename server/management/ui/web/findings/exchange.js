// What needs attention at one exchange, and the last messages that it has dropped.
import { at, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { live } from '../core/live.js';
import { sayCount, sayTime } from '../core/words.js';
import { nowrap, section } from '../parts/blocks.js';
import { table } from '../parts/table.js';
import { findingList, keyLink, publisherOf } from './list.js';

/**
 * It follows the broker, and is empty while there is nothing to report.
 * @param {Named} exchange
 */
export function exchangeFindings(exchange) {
  const path = at`exchanges/${exchange.vhost}/${exchange.name || 'amq.default'}`;
  /** @type {Column<UnroutableKey>[]} */
  const columns = [
    { head: 'key', cell: (it) => keyLink(exchange, it), phone: true },
    { head: 'finding.publisher', cell: publisherOf, phone: true },
    { head: 'finding.dropped', cell: (it) => sayCount(it.count), number: true, phone: true },
    { head: 'finding.last', cell: (it) => nowrap(sayTime(it.last_at)) },
  ];
  return live(
    withQuery(path, { explain: true, columns: 'findings,unroutable_keys' }),
    (/** @type {ExchangeDiagnosis} */ { findings = [], unroutable_keys: keys = [] }) => [
      findings.length > 0 && h('div', { class: 'attention' }, findingList(findings, false)),
      keys.length > 0 && section('finding.keys', table(columns, keys)),
    ],
  );
}
