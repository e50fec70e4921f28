// The state of the configuration file, its reload with a preview, and the export of the definitions as YAML.
import { param } from '../core/address.js';
import { ApiError, read, request } from '../core/api.js';
import { fill, h, patch } from '../core/dom.js';
import { follow, refresh } from '../core/live.js';
import { sayTimeAndAge, t } from '../core/words.js';
import { aside, bar, button, panel, saveFile } from './blocks.js';
import { agreed } from './forms.js';
import { heldChangeList } from './held-changes.js';
import { hasAction, isSamePlan, lostMessages, planReport } from './reload-plan.js';

const PATH = 'configuration/reload';
// The broker reports this as a failure, although it has applied everything else.
const PARTLY_APPLIED = 'some changes are held back';

/** @param {string} text */
const warning = (text) => h('p', { class: 'note warning' }, text);

/**
 * @param {{dry_run?: boolean, allow_loss?: boolean}} options
 * @returns {Promise<NodeReload[]>} also if the broker refuses the file
 */
async function reload(options) {
  const { nodes } = await request('POST', PATH, options).catch((error) => {
    if (error instanceof ApiError && error.status === 409 && 'nodes' in error.body) return error.body;
    throw error;
  });
  return nodes;
}

/**
 * A node that does not answer is left out, and does not prevent the reload.
 * @param {NodeReload[]} nodes
 */
const canApply = (nodes) => nodes.every((it) => it.result !== 'failed');

/** @param {ReloadStatus} status */
function describeStatus({ file, failure, reloaded_at: at, held }) {
  const state = at ? t('file.reloaded', { file, time: sayTimeAndAge(at) }) : t('file.never', { file });
  return [
    failure !== '' &&
      failure !== PARTLY_APPLIED &&
      h('div', { class: 'note alarm' }, h('b', {}, t('file.failed')), h('div', {}, failure)),
    held.length > 0 &&
      h(
        'div',
        { class: 'note warning' },
        h('b', {}, t('file.held', { n: held.length })),
        heldChangeList(held),
        t('file.held_next', { n: held.length }),
      ),
    h('p', {}, file ? state : t('file.none')),
  ];
}

/** @param {NodeReload[]} nodes the plan with consent */
function confirmLoss(nodes) {
  const n = lostMessages(nodes);
  const plan = planReport(nodes, true);
  return n > 0
    ? agreed(t('file.loss_question', { n }), t('file.loss_verb', { n }), [plan, h('p', {}, t('file.loss_effect'))])
    : agreed(t('file.held_question'), t('file.apply'), plan);
}

/**
 * The button for the preview, and the place for the plan and the result.
 * @param {() => boolean} holdsChanges
 */
function reloadControls(holdsChanges) {
  const output = h('div', { 'aria-live': 'polite', tabindex: -1 });
  let isBusy = false;

  /** @type {typeof button} */
  const stepButton = (label, step, attributes) => {
    const action = async () => {
      if (isBusy) return;
      isBusy = true;
      try {
        await step();
      } finally {
        isBusy = false;
        // The step may have replaced its own button.
        if (document.activeElement === document.body) output.focus({ preventScroll: true });
        await refresh();
      }
    };
    return button(label, action, attributes);
  };

  /** @param {NodeReload[]} nodes */
  function consentButton(nodes) {
    const drops = hasAction(nodes, 'drop');
    return (
      (drops || hasAction(nodes, 'skip') || holdsChanges()) &&
      stepButton(t(drops ? 'file.apply_loss' : 'file.apply_held'), applyWithConsent, { class: 'danger' })
    );
  }

  /**
   * @param {NodeReload[]} nodes
   * @param {Content} remark
   */
  function showPlan(nodes, remark = '') {
    const applyButton = stepButton(t('file.apply'), () => applyIfUnchanged(nodes, {}), { class: 'primary' });
    fill(output, [remark, planReport(nodes, true), canApply(nodes) && bar(applyButton, consentButton(nodes))]);
  }

  /**
   * @param {NodeReload[]} seen the plan that the user has accepted
   * @param {{allow_loss?: boolean}} consent
   */
  async function applyIfUnchanged(seen, consent) {
    const current = await reload({ dry_run: true, ...consent });
    if (!isSamePlan(seen, current)) return showPlan(current, warning(t('file.plan_changed')));
    const nodes = await reload(consent);
    const needsConsent = nodes.some((it) => it.result === 'would_lose') || hasAction(nodes, 'skip');
    fill(output, [planReport(nodes, false), needsConsent && canApply(nodes) && bar(consentButton(nodes))]);
  }

  async function applyWithConsent() {
    // Consent also ends the holds, so this plan can drop more than the preview has shown.
    const nodes = await reload({ dry_run: true, allow_loss: true });
    if (!canApply(nodes)) showPlan(nodes);
    else if (await confirmLoss(nodes)) await applyIfUnchanged(nodes, { allow_loss: true });
  }

  return [bar(stepButton(t('file.plan'), async () => showPlan(await reload({ dry_run: true })))), output];
}

function yamlExport() {
  const output = h('div', { 'aria-live': 'polite' });
  const download = async () => {
    /** @type {{yaml: string, warnings: string[]}} */
    const { yaml, warnings } = await request('GET', 'configuration/export');
    saveFile('definitions.yaml', yaml);
    fill(output, warnings.map(warning));
  };
  return [bar(button(t('export.yaml'), download), aside(t('export.yaml_about'))), output];
}

export async function configurationFile() {
  /** @type {ReloadStatus} */
  let status = await read(PATH);
  const state = h('div', {}, describeStatus(status));
  follow(state, PATH, (/** @type {ReloadStatus} */ fresh) => {
    status = fresh;
    patch(state, describeStatus(status));
  });
  return h(
    'section',
    { class: 'configuration-file' },
    h('h2', { tabindex: -1, 'data-start': param('section') === 'file' }, t('file')),
    panel(state, status.file && reloadControls(() => status.held.length > 0)),
    panel(yamlExport()),
  );
}
