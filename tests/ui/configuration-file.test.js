// The panel of the configuration file: its state, the preview, and the reload with and without a loss.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { eventually, limitedJobs, numbered, pageTest, send } from './rig.js';

const planRow = (scope, action, text) =>
  scope.getByRole('row', { name: new RegExp(`^${action} `) }).filter({ hasText: text });
const limitOf = async ({ api }) => (await api('GET', 'policies/%2F/limits')).definition['max-length'];

async function publishJobs(it, count) {
  const expected = (await it.depth('jobs')) + count;
  await send(await it.client('shop'), '', 'jobs', numbered(count), { persistent: true });
  await eventually(async () => (await it.depth('jobs')) === expected);
}

async function followFinding(it, trouble) {
  let finding;
  await eventually(async () => (finding = (await it.api('GET', 'attention')).find((one) => one.trouble === trouble)));
  await it.visit('now');
  const row = it.page.locator('.finding-list > li', { hasText: finding.text }).first();
  await row.getByRole('link', { name: 'Review configuration file' }).click();
  await it.page.locator('h2:focus', { hasText: 'Configuration file' }).waitFor();
}

pageTest('a broken file is shown as a failure, and a repaired one is applied', async (it) => {
  it.writeConfig({ no_such_key: true });
  await assert.rejects(it.api('POST', 'configuration/reload', {}));
  await followFinding(it, 'reload_failed');
  await it.sees('The last reload failed.');
  await it.press('Preview a reload');
  await planRow(it.page, 'error', 'not applied').waitFor();
  assert.equal(await it.page.getByRole('button', { name: /^Apply/ }).count(), 0);

  it.writeConfig({ queues: ['<b>jobs'] });
  await it.press('Preview a reload');
  await planRow(it.page, 'add', '<b>jobs').waitFor();
  assert.deepEqual(await it.page.getByRole('button', { name: /^Apply/ }).allInnerTexts(), ['Apply']);
  await it.press('Apply');
  await it.sees('The file was applied.');
  await it.sees('was last reloaded');
  assert.equal(await it.page.getByText('The last reload failed.').count(), 0);
  assert.equal(await it.depth(encodeURIComponent('<b>jobs')), 0);

  await it.sees('has only the definitions');
  const [download] = await Promise.all([it.page.waitForEvent('download'), it.press('Download as YAML')]);
  assert.equal(download.suggestedFilename(), 'definitions.yaml');
  assert.match(readFileSync(await download.path(), 'utf8'), /<b>jobs/);
});

pageTest(
  'a reload drops messages only after the user has confirmed that plan',
  async (it) => {
    await publishJobs(it, 60);
    it.writeConfig(limitedJobs(20));
    await followFinding(it, 'reload_pending');
    await it.press('Preview a reload');
    await planRow(it.page, 'drop', '40 messages').getByText('message loss').waitFor();
    await it.press('Apply');
    await it.sees('Nothing was applied, because the reload would drop 40 messages.');
    await it.press('Apply and drop messages…');
    await it.sees('Drop 40 messages and apply the file?');
    await it.press('Cancel');

    await it.press('Apply and drop messages…');
    await planRow(it.page.getByRole('dialog'), 'drop', '40 messages').waitFor();
    it.writeConfig(limitedJobs(10));
    await it.press('Drop 40 messages and apply');
    await it.sees('the plan has changed');
    await planRow(it.page, 'drop', '50 messages').waitFor();
    assert.deepEqual([await limitOf(it), await it.depth('jobs')], [1000, 60]);

    // Another number of messages does not make it another plan.
    await it.press('Apply and drop messages…');
    await it.sees('Drop 50 messages and apply the file?');
    await publishJobs(it, 5);
    await it.press('Drop 50 messages and apply');
    await it.sees('The file was applied.');
    await eventually(async () => (await it.depth('jobs')) === 10);
  },
  limitedJobs(1000),
);

pageTest(
  'a change that is held back is not shown as a failure, and can be applied with consent',
  async (it) => {
    await publishJobs(it, 60);
    it.writeConfig(limitedJobs(10));
    await followFinding(it, 'change_held');
    await it.page.locator('.held-changes li', { hasText: 'jobs' }).waitFor();
    assert.equal(await it.page.getByText('The last reload failed.').count(), 0);
    await it.press('Preview a reload');
    await it.press(/^Apply .*…$/);
    await it.press('Drop 50 messages and apply');
    await it.sees('The file was applied.');
    await it.page.locator('.held-changes').waitFor({ state: 'detached' });
    await eventually(async () => (await it.depth('jobs')) === 10);
  },
  limitedJobs(1000),
  ['--watch-config'],
);
