// Runbooks and alerts have links into RabbitMQ's management UI, such as #/queues/%2F/orders.
import { addressOf } from './address.js';

/**
 * @param {string} list the first segment of RabbitMQ's address
 * @param {string[]} names the other segments
 */
function translate(list, [first, second]) {
  switch (list) {
    case 'queues':
      return second && addressOf('queue', { vhost: first, name: second });
    case 'exchanges':
      return second && addressOf('exchange', { vhost: first, name: second === 'amq.default' ? '' : second });
    case 'connections':
      return first ? addressOf('client', { name: first }) : addressOf('clients');
    case 'channels':
      return first ? addressOf('channel', { name: first }) : addressOf('clients', { tab: 'channels' });
    case 'users':
      return first && addressOf('user', { name: first });
    case 'vhosts':
      return first && addressOf('vhost', { name: first });
    case 'policies':
      return first && addressOf('policies', { in: first });
    case 'nodes':
      return addressOf('node');
    case 'dynamic-shovels':
      return addressOf('shovels');
    case 'federation-upstreams':
      return addressOf('federation');
    default:
      return undefined;
  }
}

/** Replaces an address of RabbitMQ's UI with that of the matching view, and leaves any other address unchanged. */
export function redirectRabbitmqLink() {
  try {
    const [list, ...names] = location.hash.slice(2).split('?')[0].split('/').map(decodeURIComponent);
    const address = translate(list, names);
    if (address) history.replaceState(null, '', address);
  } catch (error) {
    // An address with invalid percent-encoding is reported like any unknown page.
    if (!(error instanceof URIError)) throw error;
  }
}
