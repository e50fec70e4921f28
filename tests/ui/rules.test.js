// The page of a router: its rules, the rule editor and the refused control messages.
import assert from 'node:assert/strict';
import { eventually, pageTest, send } from './rig.js';

const CONFIG = {
  exchanges: [{ name: 'risk', type: 'x-router', arguments: { 'x-control-queue': 'control' } }],
  queues: ['review', 'audit', 'orders'],
  bindings: [{ source: 'risk', destination: 'audit', arguments: { 'x-rule': 'body.total > 0' } }],
};
const ROUTER = { vhost: '/', name: 'risk' };
const rulesOf = async (it) => (await it.api('GET', 'routers/%2F/risk/rules')).map((rule) => rule.rule);

async function addAndEdit(it, shop) {
  await send(shop, '', 'orders', ['{"total":50}', '{"total":"900"}']);
  await it.visit('exchange', ROUTER);
  await it.press('Add a rule');
  await it.type({ Rule: "'😀' = AND 1", Destination: 'review' });
  await it.sees('Column 7: expected a value, found AND');
  assert.equal(await it.page.locator('.rule-input mark').innerText(), 'AND');

  await it.type({ Rule: 'body.total > 100', 'Copy from a queue': 'orders' });
  await it.page.keyboard.press('Enter');
  await it.sees('This rule does not match the sample.');
  await it.sees('body.total is 50');
  await it.sees('1 rule matches the sample');
  await it.press('Copy the next');
  await it.sees('so write CAST(body.total AS NUMBER)');
  await it.type({ Body: '{"total":900}', Headers: '"big": 9007199254740993' });
  await it.sees('2 rules match the sample');
  await it.page.locator('.rule-names').getByRole('button', { name: 'big', exact: true }).waitFor();
  await it.page.keyboard.press('Escape');
  await it.sees('Your changes to the rule will be lost.');
  await it.press('Cancel');
  assert.equal(await it.depth('orders'), 2);
  await it.press('Add the rule');
  await it.sees('The rule for review is now in effect.');

  await send(shop, 'risk', '', ['{"total":101}', '{"total":102}', '{"total":103}', 'no JSON']);
  await it.press('Edit');
  await it.type({ Rule: 'body.total >' });
  await it.press('Save the rule');
  await it.sees('expected a value, found the end');
  await it.type({ Rule: "body.note = '<img src=x>'" });
  await it.press('Save the rule');
  await it.sees('The new version of the rule for review is now in effect.');
  const row = it.page.getByRole('row', { name: "body.note = '<img src=x>'" });
  await row.getByRole('cell', { name: '3', exact: true }).waitFor();
  await it.sees(/matched no rule\s*1 /);
  assert.deepEqual(await rulesOf(it), ['body.total > 0', "body.note = '<img src=x>'"]);
}

async function originsAndRefusals(it, shop) {
  const subscription = { op: 'subscribe', queue: 'orders', rule: 'n = 1', ttl: 3_600_000 };
  await send(shop, '', 'control', [JSON.stringify(subscription), JSON.stringify({ ...subscription, queue: 'gone' })]);
  await eventually(async () => (await it.api('GET', 'routers/%2F/risk')).refused_count === 1);
  await it.visit('exchange', { ...ROUTER, tab: 'rules' });
  await it.page.getByRole('row', { name: /n = 1.*in \d+ min.*Control message by guest/ }).waitFor();
  await it.page.getByRole('row', { name: 'Configuration file' }).getByRole('button', { name: 'Copy' }).click();
  await it.sees('edit the file and reload the configuration');
  await it.press('Cancel');
  await it.follow('Refused control messages');
  await it.page.getByRole('row', { name: /guest no-queue.*'gone'/ }).waitFor();
}

async function typos(it) {
  await it.visit('queue', { vhost: '/', name: 'review', tab: 'bindings' });
  await it.press('Add a binding');
  await it.type({ 'Source exchange': 'amq.topic' });
  await it.page.locator('dialog textarea').fill('"rule": "n > 1"');
  await it.press('Bind');
  await it.sees('ignores the argument rule');
  await it.type({ 'Source exchange': 'risk' });
  await it.press('Bind');
  await it.sees('risk is a router');
  await it.choose('Match by', 'key');
  await it.type({ 'Routing key': 'n > 1' });
  await it.press('Add the rule');
  await it.page.locator('small.error', { hasText: 'looks like a rule' }).waitFor();
  await it.choose('Match by', 'rule');
  await it.press('Add the rule');
  await it.sees('The rule for review is now in effect.');
  assert.deepEqual((await rulesOf(it)).slice(3), ['n > 1']);
}

async function costs(it) {
  await it.api('POST', 'routers/%2F/risk/rules', { destination: 'review', rule: "body NOT LIKE '%urgent%'" });
  await it.visit('exchange', ROUTER);
  await it.sees(/Evaluations per message\s*\d/);
  await it.sees('The index does not cover 1 rule.');
  await it.visit('route', { vhost: '/', exchange: 'risk', key: 'any' });
  await it.sees(/The router needs \d+ evaluations for this message/);
  await it.page.locator('.unindexed-rules li', { hasText: '%urgent%' }).waitFor();
}

// The steps share one broker and one browser, which saves most of the time.
pageTest(
  'rules are checked, tested, added and edited, and a typo opens no filter',
  async (it) => {
    const shop = await it.client('shop');
    await addAndEdit(it, shop);
    await originsAndRefusals(it, shop);
    await typos(it);
    await costs(it);
  },
  CONFIG,
);
