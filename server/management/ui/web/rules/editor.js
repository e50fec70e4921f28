// The dialog that adds or edits a rule. The broker checks the draft while it is typed.
import { addressOf } from '../core/address.js';
import { ApiError, at, read, request } from '../core/api.js';
import { debounced, h, patch } from '../core/dom.js';
import { sayError, t } from '../core/words.js';
import { aside, button, folded } from '../parts/blocks.js';
import { FieldError, selectField, textField, withKey } from '../parts/fields.js';
import { agreed, blaming, fieldGrid, formDialog } from '../parts/forms.js';
import { nameField, numberField } from '../parts/value-fields.js';
import { ruleField } from './rule-field.js';
import { samplePanel } from './sample.js';
import { ruleCode } from './syntax.js';
import { shortVerdict, trialView } from './trial.js';

/** @type {[string, TextKey][]} */
const EXAMPLES = [
  ['body.total >= 100', 'example.body'],
  ["region IN ('eu', 'uk')", 'example.header'],
  [`"x-tenant" = 'acme'`, 'example.quoted'],
  ["routing_key LIKE 'order.%'", 'example.like'],
  ["'vip' IN body.tags", 'example.array'],
  ['body.coupon IS NULL OR size > 1000', 'example.logic'],
];

function syntaxHelp() {
  const manual = addressOf('manual', { name: 'content-routing', section: 'rules' });
  return folded(
    'rule.examples',
    h(
      'dl',
      { class: 'facts' },
      EXAMPLES.map(([rule, meaning]) => h('div', {}, h('dt', {}, ruleCode(rule)), h('dd', {}, t(meaning)))),
    ),
    h('p', {}, h('a', { href: manual, target: '_blank' }, t('rule.manual'))),
  );
}

/**
 * The fields that describe the rule.
 * @param {RuleEditorPlan} plan
 * @param {RouterReport} report
 */
function draftFields({ vhost, start = {} }, report) {
  const mode = selectField(
    'rule.mode',
    [
      ['rule', t('rule.mode_rule')],
      ['key', t('rule.mode_key')],
    ],
    start.routing_key && !start.rule ? 'key' : 'rule',
  );
  const rule = ruleField(start.rule ?? '');
  const key = textField('key', { value: start.routing_key, required: true, maxlength: 255 }, t('rule.key_hint'));
  const kind = selectField(
    'binding.kind',
    [
      ['queue', t('queue')],
      ['exchange', t('exchange')],
    ],
    start.destination_type,
  );
  const destination = nameField(
    'rule.destination',
    () => kind.value,
    () => vhost,
    { value: start.destination, required: true },
  );
  const priority = withKey('x-priority', numberField('rule.priority', start.priority ?? 0, -(2 ** 31)));
  const usesPriority = ['first', 'share'].includes(report.conflict);
  priority.node.append(aside(t(usesPriority ? 'rule.priority_used' : 'rule.priority_unused')));
  const byKey = () => mode.value === 'key';
  const showMode = () => {
    rule.node.hidden = rule.input.disabled = byKey();
    key.node.hidden = key.input.disabled = !byKey();
  };
  mode.input.addEventListener('input', showMode);
  showMode();
  const condition = () => (byKey() ? key : rule);
  const terms = () => ({
    [byKey() ? 'routing_key' : 'rule']: condition().value,
    destination: destination.value,
    destination_type: kind.value,
    priority: priority.value,
  });
  return { mode, rule, key, kind, destination, priority, byKey, condition, terms };
}

/**
 * Asks the broker about the draft and the sample. A faulty sample does not keep the draft from being checked.
 * @param {string} path
 * @param {object} draft
 * @param {() => object | undefined} message
 * @returns {Promise<{check?: RuleCheck, problem?: string}>}
 */
async function askBroker(path, draft, message) {
  try {
    return { check: await request('POST', path, { ...draft, message: message() }) };
  } catch (error) {
    const problem = error instanceof FieldError ? t('sample.invalid') : sayError(error);
    const mayHelp = !(error instanceof ApiError) || error.status === 400;
    return { check: mayHelp ? await request('POST', path, draft).catch(() => undefined) : undefined, problem };
  }
}

/**
 * Makes Escape ask before it closes a dialog that has changes.
 * @param {HTMLDialogElement} dialog
 * @param {() => boolean} isChanged
 */
function askBeforeClosing(dialog, isChanged) {
  /** @param {Event} event */
  const ask = async (event) => {
    if (!isChanged()) return;
    event.preventDefault();
    if (await agreed(t('rule.leave_question'), t('rule.leave'))) dialog.close();
  };
  // Browsers do not let a page refuse "cancel" twice in a row, so the key is caught before it causes that event.
  dialog.addEventListener('keydown', (event) => event.key === 'Escape' && ask(event));
  dialog.addEventListener('cancel', (event) => event.cancelable && ask(event));
}

/** @param {RuleEditorPlan} plan */
export async function openRuleEditor(plan) {
  const { vhost, router, replaces } = plan;
  const path = at`routers/${vhost}/${router}`;
  const fields = draftFields(plan, await read(`${path}?columns=conflict`));
  const { rule, destination, condition, terms } = fields;
  const sample = samplePanel(vhost, plan.sample ?? {});
  const names = h('div', { class: 'rule-names' });
  // Screen readers already announce the whole result.
  const verdict = h('div', { class: 'rule-verdict', 'aria-hidden': 'true' });
  const result = h('div', { class: 'trial', 'aria-live': 'polite' });
  const content = h(
    'div',
    { class: 'rule-editor' },
    h(
      'div',
      { class: 'draft' },
      plan.note && h('p', { class: 'note notice' }, plan.note),
      fieldGrid(rule, fields.key),
      verdict,
      names,
      fieldGrid(destination, fields.kind, fields.priority, fields.mode),
      syntaxHelp(),
    ),
    sample.node,
    result,
  );

  const review = debounced(async (isLatest) => {
    const hasDraft = condition().value.trim() !== '';
    const draft = hasDraft ? { ...terms(), replaces } : {};
    const { check, problem } = await askBroker(`${path}/check`, draft, sample.message);
    if (!isLatest()) return;
    rule.show(hasDraft && check ? check : null);
    patch(verdict, hasDraft && check?.sample && !check.error && shortVerdict(check.sample));
    const offered = fields.byKey() ? [] : sample.names();
    patch(names, [
      offered.length > 0 && aside(t('rule.names')),
      offered.map((name) => button(name, () => rule.insert(name))),
    ]);
    patch(
      result,
      problem ? h('p', { class: 'note warning' }, problem) : trialView(check?.sample, hasDraft && !check?.error),
    );
  });
  content.addEventListener('input', review);
  rule.show(null);
  review();

  async function save() {
    const name = await destination.existing();
    await blaming(
      replaces
        ? request('PUT', `${path}/rules/${encodeURIComponent(replaces)}`, terms())
        : request('POST', `${path}/rules`, terms()),
      [/^Access refused|locked/, destination],
      [/priority/, fields.priority],
      [/x-rule|routing.key|that rule|this rule;/, condition()],
    );
    return t(replaces ? 'rule.replaced' : 'rule.added', { name });
  }
  const title = t(replaces ? 'rule.edit_title' : 'rule.add_title', { router });
  const dialog = formDialog(title, content, t(replaces ? 'rule.save' : 'rule.create'), save);
  dialog.classList.add('broad');
  const typed = () => JSON.stringify([terms(), rule.value, fields.key.value]);
  const atFirst = typed();
  askBeforeClosing(dialog, () => typed() !== atFirst);
  condition().input.focus();
  rule.input.selectionStart = rule.value.length;
}
