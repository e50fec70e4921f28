// Marks the clients whose consumers have stopped acknowledging. The broker reports this for the queue.
import { h } from '../core/dom.js';
import { follow } from '../core/live.js';
import { t } from '../core/words.js';
import { badge, linkTo } from './blocks.js';

/** @type {Finding[]} */
let stuckQueues = [];

/** Put this invisible element before the content that calls the functions below, because parts refresh in order. */
export const watchStuckQueues = () =>
  follow(h('span'), 'attention?page=1&page_size=200', (/** @type {Page<Finding>} */ { items }) => {
    stuckQueues = items.filter((it) => it.trouble === 'stuck');
  });

/** @param {Pick<Client, 'vhost' | 'consumes'>} client */
const findingsOf = ({ vhost, consumes }) =>
  stuckQueues.filter((it) => it.vhost === vhost && consumes?.includes(it.name));

/** @param {Pick<Client, 'vhost' | 'consumes'>} client */
export function stuckBadge(client) {
  const [finding] = findingsOf(client);
  return finding && badge(t('client.stuck'), 'warning', finding.text);
}

/** @param {Client} client */
export const stuckNotes = (client) =>
  findingsOf(client).map((it) => h('p', { class: 'note warning' }, linkTo('queue', it), ': ', it.text));
