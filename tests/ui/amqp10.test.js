// AMQP 1.0 clients and their messages.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import rhea from 'rhea';
import { pageTest } from './rig.js';

const MARKUP = '<img src=x onerror=alert(1)>';

pageTest(
  'an AMQP 1.0 client shows its links and their credit, and its messages are readable',
  async (it) => {
    const { port } = (await it.api('GET', 'overview')).listeners.find(({ protocol }) => protocol === 'amqp');
    const connection = rhea
      .create_container({ id: 'till-7' })
      .on('error', () => {})
      .on('disconnected', () => {})
      .connect({ host: '127.0.0.1', port, username: 'guest', password: 'guest', reconnect: false });
    const next = (link, event) => once(link, event, { signal: AbortSignal.timeout(60_000) });
    const sender = connection.open_sender({ target: '/queues/sales', name: MARKUP });
    await next(sender, 'sendable');
    sender.send({ subject: 'receipt', body: 'two coffees' });
    await next(sender, 'accepted');
    const receiver = connection.open_receiver({ source: '/queues/sales', name: 'printer', credit_window: 0 });
    await next(receiver, 'receiver_open');

    await it.visit('queue', { vhost: '/', name: 'sales', tab: 'messages' });
    await it.sees('two coffees');
    await it.sees('receipt');

    await it.visit('clients');
    await it.follow('till-7');
    await it.sees(MARKUP);
    const row = it.page.getByRole('row', { name: 'printer' });
    await row.getByText('no credit').waitFor();
    assert.equal(await it.page.locator('main img, p.error:not(:empty)').count(), 0);
    assert.doesNotMatch(await it.page.locator('main').innerText(), /undefined|NaN|\[object/);
    receiver.add_credit(78);
    await row.getByRole('cell', { name: '77', exact: true }).waitFor();
  },
  { queues: ['sales'] },
);
