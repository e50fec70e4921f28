// The state of the configuration file, a preview of its reload, and the export as such a file.
import { ApiError, read, request } from '../core/api.js';
import { fill, h } from '../core/dom.js';
import { sayTimeAndAge, t } from '../core/words.js';
import { bar, button, saveFile } from './blocks.js';
import { table, textColumn } from './table.js';

/** @param {string} text */
const warning = (text) => h('p', { class: 'note warning' }, text);

async function preview() {
  /** @type {{nodes: {node: string, plan: {action: string, text: string}[]}[]}} */
  const { nodes } = await request('POST', 'configuration/reload', { dry_run: true }).catch((error) => {
    if (error instanceof ApiError && error.status === 409) return error.body;
    throw error;
  });
  const columns = [textColumn('file.action', 'action'), textColumn('file.change', 'text')];
  return nodes.map(({ node, plan }) => [
    nodes.length > 1 && h('b', {}, node),
    plan.length > 0 ? table(columns, plan) : h('p', {}, t('file.no_changes')),
  ]);
}

async function download() {
  /** @type {{yaml: string, warnings: string[]}} */
  const { yaml, warnings } = await request('GET', 'configuration/export');
  saveFile('leveret.yaml', yaml);
  return warnings.map(warning);
}

export async function configurationFile() {
  /** @type {{file: string, reloaded_at?: number, held: {text: string}[]}} */
  const { file, reloaded_at: at, held } = await read('configuration/reload');
  const state = at ? t('file.reloaded', { file, time: sayTimeAndAge(at) }) : t('file.never', { file });
  const output = h('div', { 'aria-live': 'polite' });
  return [
    h('p', {}, file ? state : t('file.none')),
    held.map((it) => warning(t('file.held', it))),
    bar(
      file && button(t('file.plan'), async () => fill(output, await preview())),
      button(t('export.yaml'), async () => fill(output, await download())),
    ),
    output,
  ];
}
