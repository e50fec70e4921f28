// What operators come to the page for.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { eventually, letDie, numbered, openShop, pageTest, send } from './rig.js';

const queue = (name, tab = '') => ['queue', { vhost: '/', name, tab }];
const search = ({ page }) => page.locator('main').getByRole('button', { name: 'Search' }).click();

async function downloaded({ page, press }, button) {
  const [download] = await Promise.all([page.waitForEvent('download'), press(button)]);
  return readFileSync(await download.path());
}

pageTest('the first view says which queue grows, and why', async (it) => {
  await it.sees('Nothing needs attention.');
  const shop = await openShop(it);
  const worker = await it.client('mail-worker');
  await worker.prefetch(5);
  await worker.consume('orders.us', (message) => message.fields.deliveryTag <= 120 && worker.ack(message));
  // After a sample above its final depth, the queue would count as shrinking for some seconds.
  await send(shop, 'orders', 'order.us.new', numbered(120));
  await eventually(async () => (await it.depth('orders.us')) === 0);
  await send(shop, 'orders', 'order.us.new', numbered(320));
  await send(shop, 'orders', 'order.eu.new', numbered(3));
  await it.visit('now');
  await it.sees(
    /grew by 320 in the last minute: 440 in, 120 out. .* mail-worker, has 5 unacked messages \(prefetch 5\) and takes/,
  );
  assert.deepEqual(await it.page.locator('.subject a').allInnerTexts(), ['orders.us', 'orders.eu']);
  await it.follow('orders.us');
  await it.follow('Unacked');
  await it.sees('#125');
  await it.visit('queues');
  assert.equal(await it.page.locator('tbody a').first().innerText(), 'orders.us');
  await it.press('no consumer');
  await it.page.reload();
  await it.sees('orders.eu');
  assert.equal(await it.page.locator('tbody tr').count(), 1);
});

pageTest('clients go by their own names, and one that is closed is told why', async (it) => {
  const shop = await openShop(it);
  await shop.consume('orders.eu', () => {});
  await send(shop, 'orders', 'order.eu.new', numbered(2));
  await it.visit('clients');
  assert.deepEqual(await it.page.locator('tbody td > a, tbody th > a').allInnerTexts(), [
    'shop',
    'orders.eu',
    'orders',
  ]);
  await it.page.getByRole('cell', { name: 'AMQP 0-9-1' }).waitFor();
  await it.follow('shop');
  await it.press('Close the connection');
  await it.sees('Close the connection of shop? 2 unacked messages');
  await it.type({ Reason: 'maintenance' });
  const [[error]] = await Promise.all([once(shop.connection, 'close'), it.press('Close the connection')]);
  assert.match(error.message, /maintenance/);
});

pageTest('a queue is declared with a duration in words, and the form outlasts errors and a login', async (it) => {
  await it.visit('queues');
  await it.press('Add a queue');
  await it.type({ Name: 'jobs', 'Message TTL': '30' });
  await it.choose('Type', 'quorum');
  await it.press('Add');
  await it.page.locator(':focus[aria-invalid=true]').fill('1m30s');
  await it.sees('1 minute 30 seconds');
  await it.page.context().clearCookies();
  await it.logIn('guest', 'guest');
  await it.press('Add');
  await it.sees('Added jobs.');
  assert.deepEqual((await it.api('GET', 'queues/%2F/jobs')).arguments, {
    'x-message-ttl': 90_000,
    'x-queue-type': 'quorum',
  });
});

pageTest('a binding is made with help for the name, and taken away', async (it) => {
  const shop = await openShop(it);
  await it.visit(...queue('orders.eu', 'bindings'));
  await it.press('Add a binding');
  await it.type({ 'Source exchange': 'ordres', 'Routing key': 'order.ch.#' });
  await it.press('Bind');
  await it.sees('There is no exchange ordres. Did you mean orders?');
  await it.type({ 'Source exchange': 'orders' });
  await it.press('Bind');
  await it.sees('order.ch.#');
  await send(shop, 'orders', 'order.ch.new', ['arrives']);
  await it.press('Unbind');
  await it.sees('Unbind orders.eu from orders for order.ch.#?');
  await it.press('Unbind');
  await it.sees('Deleted.');
  await send(shop, 'orders', 'order.ch.new', ['does not']);
  assert.equal(await it.depth('orders.eu'), 1);
});

pageTest('the route is explained without publishing, and a test message says where it went', async (it) => {
  const shop = await openShop(it);
  await it.visit('route', { exchange: 'orders', key: 'order.mars.lost' });
  await it.sees('The message would reach no queue: none of 2 bindings of orders matches order.mars.lost.');
  await it.sees('orders.eu does not match order.eu.#');
  await it.api('PUT', 'policies/%2F/rest', { pattern: '^orders$', definition: { 'alternate-exchange': 'dead' } });
  await it.press('Test the route');
  await it.sees('alternate exchange dead (set by the policy rest)');
  assert.equal(await it.depth('dead.orders'), 0);
  await it.type({ 'Routing key': 'order.eu.new', Headers: '"tries": 3', Body: 'héllo' });
  await it.press('Publish the message');
  await it.sees('Published to 1 queue: orders.eu.');
  await it.sees('(set by the policy orders-dead). From there they reach dead.orders.');
  await it.sees('orders · order.eu.new · héllo');
  const { content, properties } = await shop.get('orders.eu');
  assert.deepEqual([String(content), properties.headers], ['héllo', { tries: 3 }]);
});

pageTest(
  'an alarm stands on every view, and publishing does not claim success',
  async (it) => {
    await it.sees(/Disk: .* free, limit 900 TB. Publishers are blocked/);
    await it.visit('route');
    await it.sees('Publishers are blocked');
    await it.press('Publish the message');
    await it.sees('publishers are blocked: low on disk');
  },
  { limits: { disk_free_limit: '900000GB' } },
);

pageTest('looking at messages counts no delivery', async (it) => {
  const shop = await it.client('shop');
  await shop.assertQueue('q', { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 1 } });
  await send(shop, '', 'q', ['{"id":9007199254740993}', ...numbered(30), [0, 255, 65]]);
  await it.visit(...queue('q'));
  await it.page.getByText('{"id":').click();
  await it.sees('"id": 9007199254740993');
  await it.press('Next');
  await it.sees('{"order":19}');
  assert.equal(await it.page.locator('.messages > li').count(), 12);
  await it.choose('Order', 'Last to first');
  await search(it);
  await it.page.locator('.messages > li').first().getByText('(binary)').click();
  await it.sees('00 ff 41');
  assert.deepEqual([...(await downloaded(it, 'Download the body'))], [0, 255, 65]);
  await it.type({ 'Search body, routing key and headers': ':7}' });
  await search(it);
  await it.sees('All matching messages');
  assert.deepEqual(
    JSON.parse(await downloaded(it, 'Download')).map((one) => one.payload),
    ['{"order":7}'],
  );
  const { fields } = await shop.get('q');
  assert.deepEqual([fields.redelivered, fields.messageCount], [false, 31]);
});

pageTest('a move goes to no mistyped queue, and takes no more than it has said', async (it) => {
  const shop = await openShop(it);
  await send(shop, 'dead', '', numbered(12));
  await it.visit(...queue('dead.orders'));
  await it.press('Move');
  await it.type({ 'Destination queue': 'orders.ue' });
  await it.press('Continue');
  await it.sees('There is no queue orders.ue. Did you mean orders.eu?');
  await it.type({ 'Destination queue': 'orders.eu' });
  await it.press('Continue');
  await it.sees('Move 12 messages from dead.orders to orders.eu?');
  await send(shop, 'dead', '', ['late']);
  await it.press('Move 12 messages');
  await it.sees('Moved 12; 1 left.');
  assert.equal(await it.depth('orders.eu'), 12);
});

pageTest('one dead letter is deleted, and the others go back after a preview', async (it) => {
  const shop = await openShop(it);
  await letDie(shop, 'eu', numbered(3));
  await letDie(shop, 'us', numbered(1));
  await eventually(async () => (await it.depth('dead.orders')) === 4);
  await it.visit(...queue('dead.orders'));
  await it.sees('The queue holds 4');
  await it.page.locator('.messages > li', { hasText: '{"order":1}' }).getByRole('checkbox').check();
  await it.press('Delete');
  await it.press('Delete 1 message');
  await it.sees('Deleted 1; 3 left.');
  await it.press('Redrive to original queue');
  assert.match(await it.page.locator('dialog tbody').innerText(), /orders.eu\s+2.*orders.us\s+1/s);
  await it.press('Redrive 3 messages');
  await it.sees('Returned 3; 0 left.');
  assert.deepEqual([await it.depth('orders.eu'), await it.depth('orders.us')], [2, 1]);
});

pageTest('purge and delete name the queue and the number, and Enter says no', async (it) => {
  const shop = await openShop(it);
  await it.visit(...queue('orders.eu', 'settings'));
  await send(shop, '', 'orders.eu', numbered(2435));
  await shop.get('orders.eu');
  await it.press('Purge');
  await it.sees('Permanently delete 2,434 ready messages from orders.eu? 1 unacked message is not affected.');
  await it.page.keyboard.press('Enter');
  await it.press('Purge');
  await it.press('Delete 2,434 messages');
  await it.sees('Purged orders.eu.');
  await it.press('Delete the queue');
  await it.sees('Permanently delete the queue orders.eu and its 1 message?');
  await it.press('Delete the queue');
  await it.sees('Deleted.');
  assert.equal((await it.api('GET', 'queues')).length, 2);
});

pageTest(
  'a purge keeps its messages unless the user declines',
  async (it) => {
    const shop = await openShop(it);
    for (const name of ['orders.eu', 'orders.us']) {
      await send(shop, '', name, numbered(2));
      await it.visit(...queue(name, 'settings'));
      await it.press('Purge');
      if (name === 'orders.us') await it.page.getByLabel('Keep them in leveret.discarded').uncheck();
      await it.press('Delete 2 messages');
      await it.sees(`Purged ${name}.`);
      assert.equal(await it.depth('leveret.discarded'), 2);
    }
  },
  { discarded: true },
);

pageTest('a user is added in one step, and is offered only what the role allows', async (it) => {
  await send(await openShop(it), '', 'orders.eu', ['one']);
  await it.visit('users');
  await it.press('Add a user');
  await it.type({ Name: 'guest', Password: 's3cret' });
  await it.choose('Role', 'Reader');
  await it.press('Add');
  await it.sees('guest already exists.');
  await it.type({ Name: 'support' });
  await it.press('Add');
  await it.follow('support');
  await it.follow('Test permissions');
  await it.press('Test');
  await it.sees('Denied: the user does not have this permission in the vhost /.');
  await it.api('PUT', 'users/app', { password: 's3cret', tags: '' });
  await it.press('Log out');
  await it.logIn('app', 's3cret');
  await it.sees('it lacks the tag management');
  await it.logIn('support', 's3cret');
  for (const place of [
    ['queues'],
    ['exchanges'],
    ['policies'],
    ['shovels'],
    ['vhosts'],
    queue('orders.eu', 'bindings'),
    queue('orders.eu', 'settings'),
    queue('orders.eu'),
  ]) {
    await it.visit(...place);
    if (place[1]?.tab === '') await it.sees('All messages');
    assert.deepEqual(
      await it.page
        .locator('a, button')
        .filter({ hasText: /^(Add|Unbind|Delete the|Move|Pause delivery|Publish|Users|Node)/ })
        .allInnerTexts(),
      [],
    );
  }
});

pageTest('a policy says while it is typed that it loses, or what it would drop', async (it) => {
  await send(await openShop(it), '', 'orders.eu', numbered(25));
  await it.visit('policies');
  await it.press('Add a policy');
  await it.type({ Name: 'short', Pattern: '^orders', Priority: '1', 'Max length': '10' });
  await it.sees('Nothing will change, because the policy orders-dead has priority 5 and this policy has 1.');
  await it.type({ Priority: '9' });
  await it.sees('Matches 2 queues. The settings of 2 objects will change.');
  await it.sees(/^15 messages will be dropped immediately.$/);
  await it.press('Save');
  await it.sees('Save the policy short?');
  assert.equal(await it.depth('orders.eu'), 25);
  await it.press('Save anyway');
  await it.sees('Saved short.');
  assert.equal(await it.depth('orders.eu'), 10);
});

pageTest('an export has the password hashes, and an import names its conflicts first', async (it) => {
  await openShop(it);
  await it.visit('definitions');
  const file = JSON.parse(await downloaded(it, 'Export'));
  assert.ok(file.users[0].password_hash);
  await it.page.getByLabel('Include password hashes').uncheck();
  await it.sees('will not be a complete backup');
  delete file.users[0].password_hash;
  file.queues[0].durable = false;
  file.queues.push({ vhost: '/', name: 'fresh' });
  await it.page.getByLabel('Definitions file').setInputFiles({
    name: 'all.json',
    mimeType: 'application/json',
    buffer: Buffer.from(`\ufeff${JSON.stringify(file)}`, 'utf16le'),
  });
  await it.press('Preview the import');
  await it.sees(/1 new, \d+ unchanged, 1 in conflict/);
  await it.sees('This user has no password in the file: guest.');
  await it.sees('durable is true here and false in the import');
  assert.equal((await it.api('GET', 'queues')).length, 3);
  await it.press('Import');
  await it.sees('Imported: 1 new');
  assert.equal(await it.depth('fresh'), 0);
});

pageTest('a vhost gets limits, a topic permission, an exchange and a shovel, and goes with a question', async (it) => {
  await send(await openShop(it), '', 'orders.eu', numbered(2));
  const submit = async (opener, values, verb = 'Save') => {
    await it.press(opener);
    await it.type(values);
    await it.press(verb);
    await it.page.locator('dialog').waitFor({ state: 'detached' });
  };
  await it.visit('vhosts');
  await submit('Add a vhost', { Name: 'b' });
  await it.follow('Limits');
  await submit('Edit the limits', { 'Max queues': '7' });
  await it.visit('user', { name: 'guest', tab: 'topics', in: 'b' });
  await submit('Set a permission', { Exchange: 'x', Write: '^a' });
  await submit('Edit password or tags', { Tags: 'administrator, ops' });
  await it.visit('exchanges', { in: 'b' });
  await submit('Add an exchange', { Name: 'x' }, 'Add');
  await it.sees('Incoming bindings');
  await it.visit('shovels', { in: 'b' });
  await it.press('Add a shovel');
  await it.page.getByLabel('URI').first().fill('amqp://');
  for (const end of await it.page.getByLabel('Queue or exchange').all()) await end.fill('orders.eu');
  await it.type({ Name: 'over' });
  await it.press('Save');
  await eventually(async () => (await it.depth('orders.eu')) === 0);
  const all = await it.api('GET', 'definitions');
  assert.deepEqual(
    [all.parameters[0].value, all.topic_permissions[0].write, all.users[0].tags, all.exchanges.at(-1).vhost],
    [{ 'max-queues': 7 }, '^a', ['administrator', 'ops'], 'b'],
  );
  await it.visit('vhost', { name: 'b' });
  await it.press('Delete the vhost');
  await it.sees('Permanently delete the vhost b with 1 queue and 2 messages?');
});

pageTest('a stream is declared, read from an offset, and copied from but never emptied', async (it) => {
  const shop = await openShop(it);
  await it.visit('queues');
  await it.press('Add a queue');
  await it.choose('Type', 'stream');
  await it.type({ Name: 'events', 'Max age': '7d' });
  await it.press('Add');
  await it.sees('Added events.');
  await it.sees('7D');
  await send(shop, '', 'events', numbered(5000));
  await it.visit(...queue('events'));
  await it.sees('The stream retains 5,000 messages');
  await it.type({ 'From offset': '4321' });
  await search(it);
  await it.page.getByLabel('Select message 4321').check();
  assert.equal(await it.page.getByRole('button', { name: /Purge|Move|Delete/ }).count(), 0);
  await it.press('Copy');
  await it.type({ 'Destination queue': 'orders.eu' });
  await it.press('Continue');
  await it.press('Copy 1 message');
  await it.sees('Copied 1.');
  assert.equal(String((await shop.get('orders.eu')).content), '{"order":4321}');
});
