// The page of a cluster, seen through a follower.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { after } from 'node:test';
import { BINARY, LOOPS_OPTION, eventually, pageTest } from './rig.js';

// On a loopback address of its own, where nobody else takes the port meanwhile.
async function freeAddress() {
  const host = `127.${[0, 0, 0].map(() => randomInt(1, 255)).join('.')}`;
  const server = createServer().listen(0, host);
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return `${host}:${port}`;
}

const nodes = { a: await freeAddress(), b: await freeAddress(), c: await freeAddress() };
// The node of the page's address is slowest to stand for election, and so stays a follower.
const section = (node) => ({
  cluster: {
    name: 'shop',
    node,
    nodes,
    secret: 'a secret of this test',
    election_timeout: node === 'c' ? '60s' : '1s',
  },
});
const folder = mkdtempSync(`${tmpdir()}/leveret-nodes.`);
const others = Object.fromEntries(
  ['a', 'b'].map((node) => {
    writeFileSync(`${folder}/${node}.yaml`, JSON.stringify({ data_dir: `${folder}/${node}`, ...section(node) }));
    const ports = ['port', 'management-port', 'metrics-port'].map((option) => `--${option}=0`);
    return [node, spawn(BINARY, [`--config=${folder}/${node}.yaml`, LOOPS_OPTION, ...ports], { stdio: 'ignore' })];
  }),
);
after(async () => {
  for (const daemon of Object.values(others)) if (daemon.kill('SIGKILL')) await once(daemon, 'exit');
  rmSync(folder, { recursive: true });
});

pageTest(
  'an operator sees the nodes, lets another lead, and hears of one that is gone',
  async ({ api, page, visit, press, sees, logIn }) => {
    const before = (await api('GET', 'cluster')).leader;
    const next = before === 'a' ? 'b' : 'a';
    await visit('node', { tab: 'cluster' });
    const row = page.getByRole('row').filter({ hasText: nodes[next] });
    await row.getByText('up to date').waitFor();
    await row.getByRole('button').click();
    await press('Make leader');
    await eventually(async () => (await api('GET', 'cluster').catch(() => ({}))).leader === next);
    assert.ok(others[before].kill('SIGKILL'));
    // Sessions are the leader's.
    await page.goto(page.url().replace(/#.*/, ''));
    await logIn('guest', 'guest');
    await sees(`Node ${before} is not reachable. If one more node fails, the cluster stops.`);
  },
  section('c'),
);
