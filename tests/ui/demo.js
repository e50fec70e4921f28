// Runs `leveretctl demo` against the broker of a test. The shop is in the vhost `demo`.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { BINARY, eventually } from './harness.js';

const LEVERETCTL = process.env.LEVERETCTL_BINARY ?? `${BINARY}ctl`;

// Takes what pageTest() or startDaemon() provides. Resolves when the shop has its problems and all of its rules.
// The demo ends with the broker, or earlier with the function that is returned.
export async function startDemo({ url, api, daemon }) {
  const demo = spawn(LEVERETCTL, ['demo', '--url', url.replace('://', '://guest:guest@')]);
  const ended = once(demo, 'exit');
  let output = '';
  for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (text) => (output += text));
  daemon.once('exit', () => demo.kill('SIGKILL'));
  await eventually(() => output.includes('Ctrl+C') || demo.exitCode !== null);
  assert.equal(demo.exitCode, null, output);
  await eventually(async () => {
    const troubled = (await api('GET', 'attention/demo')).map((it) => it.name);
    const rules = await api('GET', 'exchanges/demo/risk/bindings/source');
    const expected = ['sms.send', 'inventory', 'invoices.pdf', 'payments.dead'];
    return rules.length === 3 && expected.every((name) => troubled.includes(name));
  });
  return async () => {
    demo.kill();
    assert.deepEqual(await ended, [0, null], output);
  };
}
