// Federation, from the first upstream to a working link.
import assert from 'node:assert/strict';
import { eventually, openShop, pageTest } from './rig.js';

pageTest('an upstream and a policy make a link, whose failure and traffic are shown', async (it) => {
  const save = async () => {
    await it.press('Save');
    await it.page.locator('dialog').waitFor({ state: 'detached' });
  };
  // The list behind a form has controls with the same labels.
  const openForm = async (button) => {
    await it.press(button);
    await it.page.locator('dialog[open]').waitFor();
  };
  await openShop(it);
  await it.api('PUT', 'vhosts/far', {});
  await it.api('PUT', 'exchanges/far/orders', { type: 'topic', durable: true });
  const { port } = (await it.api('GET', 'overview')).listeners.find((one) => one.protocol === 'amqp');
  const uri = `amqp://link:s3cret@127.0.0.1:${port}/far`;
  await it.visit('federation', { tab: 'upstreams' });
  await openForm('Add an upstream');
  await it.type({ Name: 'east', URI: 'nonsense' });
  await it.press('Save');
  await it.sees('uri should be an AMQP URI');
  await it.type({ URI: uri });
  await save();
  await openForm('Edit');
  await it.type({ 'Max hops': '2' });
  assert.doesNotMatch(await it.page.content(), /s3cret/);
  await save();
  assert.deepEqual((await it.api('GET', 'parameters/federation-upstream/%2F/east')).value, { uri, 'max-hops': 2 });

  await it.visit('policies');
  await openForm('Add a policy');
  await it.choose('Apply to', 'exchanges');
  await it.page.locator('dialog summary', { hasText: 'Federation' }).evaluate((one) => (one.parentNode.open = true));
  await it.type({ Name: 'sites', Pattern: '^orders$', 'Upstream set': 'all' });
  await save();
  await it.visit('now');
  await it.sees('The federation link for orders is not moving messages');
  await it.follow('Show federation');

  await it.api('PUT', 'users/link', { password: 's3cret', tags: '' });
  await it.api('PUT', 'permissions/far/link', { configure: '.*', write: '.*', read: '.*' });
  await it.press('Restart');
  const message = { routing_key: 'order.eu.new', payload: '', payload_encoding: 'string', properties: {} };
  await eventually(async () => (await it.api('POST', 'exchanges/far/orders/publish', message)).routed);
  await it.visit('map');
  await it.sees('Federation link');
  await it.page.locator('.box.upstream').click();
  await it.sees('running');
  await it.page.getByRole('cell', { name: '1', exact: true }).first().waitFor();
});
