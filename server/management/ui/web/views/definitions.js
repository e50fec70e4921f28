// Export, and an import that first says what it would do.
import { param } from '../core/address.js';
import { at, request } from '../core/api.js';
import { fill, h } from '../core/dom.js';
import { loadSession, vhostNames } from '../core/session.js';
import { sayCount, t } from '../core/words.js';
import { aside, heading, panel, saveFile, section } from '../parts/blocks.js';
import { configurationFile } from '../parts/configuration-file.js';
import { FieldError, checkField, makeField, selectField, textField } from '../parts/fields.js';
import { agreed, blaming, fieldGrid, form } from '../parts/forms.js';
import { table, textColumn } from '../parts/table.js';

const scopeField = (/** @type {TextKey} */ label) =>
  selectField(label, [['', t('vhosts.all')], ...vhostNames()], param('in'));

function exportForm() {
  const vhost = scopeField('from');
  const name = textField('export.name', { value: 'definitions.json', required: true });
  const hashes = checkField('export.hashes', true);
  const warning = h('p', { class: 'note warning' });
  const showFitting = () => {
    hashes.node.hidden = Boolean(vhost.value);
    warning.hidden = !vhost.value && hashes.value;
    fill(warning, t(vhost.value ? 'export.one_vhost' : 'export.no_hashes'));
  };
  hashes.input.oninput = vhost.input.oninput = showFitting;
  showFitting();
  return form([fieldGrid(vhost, name), hashes.node, warning], t('export'), async () =>
    saveFile(
      name.value,
      JSON.stringify(
        await request('GET', at`definitions/${vhost.value}?password_hashes=${String(hashes.value)}`),
        null,
        1,
      ),
    ),
  );
}

/** @param {File} file */
async function textOf(file) {
  const bytes = new Uint8Array(await file.arrayBuffer());
  // PowerShell saves what is redirected as UTF-16.
  return new TextDecoder({ 0xff: 'utf-16le', 0xfe: 'utf-16be' }[bytes[0]] ?? 'utf-8').decode(bytes);
}

/**
 * Warns about users who have no password in the file, because such a file does not restore their logins.
 * @param {string} json definitions that the broker has accepted
 */
function passwordWarning(json) {
  /** @type {{users?: Table[]}} */
  const { users } = JSON.parse(json);
  const names = (users ?? []).filter((it) => !it.password && !it.password_hash).map((it) => String(it.name));
  const listed =
    names.slice(0, 20).join(', ') + (names.length > 20 ? ` ${t('and_more', { n: names.length - 20 })}` : '');
  return (
    names.length > 0 && h('p', { class: 'note warning' }, t('import.no_password', { n: names.length, names: listed }))
  );
}

const OUTCOMES = /** @type {const} */ (['new', 'changed', 'same', 'conflict', 'refused']);

/**
 * @param {ImportReport} report
 * @param {TextKey} text
 */
function showReport(report, text) {
  const counts = OUTCOMES.filter((it) => report[it] || it === 'new')
    .map((it) => `${sayCount(report[it])} ${t(`import.${it}`)}`)
    .join(', ');
  const worst = report.objects.sort((a, b) => OUTCOMES.indexOf(b.outcome) - OUTCOMES.indexOf(a.outcome)).slice(0, 500);
  return [
    h(
      'p',
      { role: 'status', class: `note ${report.conflict || report.refused ? 'warning' : 'done'}` },
      t(text, { counts }),
      ' ',
      report.conflict > 0 && t('import.stays'),
    ),
    worst.length > 0 &&
      table(
        [
          textColumn('import.object', 'object'),
          { head: 'import.outcome', cell: (it) => t(`import.${it.outcome}`) },
          textColumn('remark', 'remark'),
        ],
        worst,
      ),
    report.objects.length > worst.length && aside(t('and_more', { n: report.objects.length - worst.length })),
  ];
}

function importForm() {
  const input = h('input', { type: 'file', required: true });
  const file = makeField('import.file', input, () => input.files?.[0]);
  const vhost = scopeField('to');
  const output = h('div');
  const send = async (/** @type {string} */ query) =>
    blaming(request('POST', at`definitions/${vhost.value}?${query}=true`, file.value && (await textOf(file.value))), [
      /./,
      file,
    ]).catch((error) => {
      throw error.message === 'not_json' ? new FieldError(file, t('import.not_json')) : error;
    });
  return [
    form(fieldGrid(file, vhost), t('import.check'), async () => {
      /** @type {ImportReport} */
      const plan = await send('dry_run');
      const n = plan.new + plan.changed;
      // An import into one vhost ignores the users.
      const warning = !vhost.value && file.value && passwordWarning(await textOf(file.value));
      const preview = [warning, showReport(plan, 'import.plan')];
      fill(output, n === 0 && preview);
      if (!n || !(await agreed(t('import.question', { n, file: file.value?.name ?? '' }), t('import'), preview)))
        return;
      fill(output, [showReport(await send('report'), 'import.done'), warning]);
      await loadSession();
    }),
    output,
  ];
}

export default async () => [
  heading(t('definitions')),
  h('p', { class: 'faint' }, t('definitions.about')),
  section('export', panel(exportForm())),
  section('import', panel(importForm())),
  await configurationFile(),
];
