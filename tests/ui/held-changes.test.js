// The page of an object shows the changes of the configuration file that are not in force there.
import assert from 'node:assert/strict';
import { eventually, limitedJobs, numbered, pageTest, send } from './rig.js';

pageTest(
  'the settings of a queue show a change that is held back, and link to the configuration file',
  async (it) => {
    await send(await it.client('shop'), '', 'jobs', numbered(60), { persistent: true });
    await it.visit('queue', { vhost: '/', name: 'jobs', tab: 'settings' });
    await it.sees('max-length');
    const held = it.page.locator('section', { has: it.page.getByRole('heading', { name: 'Not in force yet' }) });
    assert.equal(await held.count(), 0);

    it.writeConfig(limitedJobs(10));
    await eventually(async () => (await it.api('GET', 'configuration/reload')).held.length > 0);
    await it.visit('queue', { vhost: '/', name: 'jobs', tab: 'settings' });
    await held.getByRole('listitem').filter({ hasText: 'max-length 1000 -> 10' }).first().waitFor();
    await it.follow('Review configuration file');
    await it.page.locator('h2:focus', { hasText: 'Configuration file' }).waitFor();
  },
  limitedJobs(1000),
  ['--watch-config'],
);
