// Policies, each with a preview of what it would change.
import { inChosenVhost } from '../core/address.js';
import { ApiError, at, readSeveral, request } from '../core/api.js';
import { h } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { governedVhosts, hasTag, vhostNames } from '../core/session.js';
import { saySetting, sayValue, spellDuration, t } from '../core/words.js';
import { addButton, badge, bar, button, fileNote, heading, tabs, vhostNote } from '../parts/blocks.js';
import { checkField, selectField, textField, withKey } from '../parts/fields.js';
import { agreed, blaming, deleteButton, fieldGrid, formDialog, previewWhileTyping } from '../parts/forms.js';
import { settingFields } from '../parts/setting-fields.js';
import { TYPES_OF_TARGET } from '../parts/setting-keys.js';
import { numberColumn, pagedList, table } from '../parts/table.js';
import { numberField, requireNew } from '../parts/value-fields.js';

/** @param {Table} settings */
const settingLines = (settings) =>
  Object.keys(settings).length
    ? Object.entries(settings).map(([key, value]) =>
        h('div', {}, h('code', { class: 'faint' }, key), ' ', saySetting(key, value)),
      )
    : t('unset');

/**
 * The keys of `settings` that `other` lacks, or has with another value.
 * @param {Table} settings
 * @param {Table} other
 */
const differing = (settings, other) =>
  Object.fromEntries(Object.entries(settings).filter(([key, value]) => sayValue(value) !== sayValue(other[key])));

/**
 * The broker only counts the queues that would expire, so this names the condition under which a queue does.
 * @param {PolicyEffect['objects'][0]} object
 */
const expiryBadge = ({ kind, before, after }) =>
  kind === 'queue' &&
  Number(after.expires) < Number(before.expires ?? Infinity) &&
  badge(t('policy.on_expiry', { time: spellDuration(Number(after.expires)) }), 'alarm');

/**
 * @param {PolicyEffect} effect
 * @returns {Column<PolicyEffect['objects'][0]>[]}
 */
const effectColumns = (effect) => [
  { head: 'name', cell: (it) => it.name },
  { head: 'policy.before', cell: (it) => settingLines(it.changes ? differing(it.before, it.after) : it.before) },
  {
    head: 'policy.after',
    cell: (it) =>
      it.changes
        ? settingLines(differing(it.after, it.before))
        : t(it.outranked_by ? 'policy.wins' : 'policy.same', { name: it.outranked_by?.name ?? '' }),
  },
  {
    head: 'policy.lost',
    cell: (it) => [
      it.lost > 0 && [badge(t(it.dead_letters ? 'policy.as_dead' : 'policy.for_good', { n: it.lost }), 'alarm'), ' '],
      effect.expiring > 0 && expiryBadge(it),
    ],
  },
];

/** @param {PolicyEffect} effect */
const sayLoss = ({ lost, lost_is_bound, expiring }) =>
  [
    lost && t(lost_is_bound ? 'policy.loss_bound' : 'policy.loss', { lost }),
    expiring && t('policy.expiring', { n: expiring }),
  ]
    .filter(Boolean)
    .join(' ');

/**
 * @param {PolicyEffect} effect
 * @param {number} priority
 */
function showEffect(effect, priority) {
  const { queues, exchanges, changed, objects } = effect;
  const winner = objects.find((it) => it.outranked_by)?.outranked_by;
  const matches = t(exchanges || !queues ? 'policy.matches_both' : 'policy.matches', { queues, exchanges });
  const sentence = t(changed ? 'policy.changes' : winner ? 'policy.outranked' : 'policy.no_change', {
    matches,
    changed,
    ...winner,
    own: priority,
  });
  return [
    h(
      'div',
      { role: 'status' },
      h('p', { class: 'note notice' }, sentence),
      sayLoss(effect) && h('p', { class: 'note alarm' }, sayLoss(effect)),
      effect.warning && h('p', { class: 'note warning' }, effect.warning),
    ),
    objects.length > 0 && table(effectColumns(effect), objects),
  ];
}

/**
 * A PUT replaces the whole policy, so it would undo what somebody else has changed since the form was opened.
 * @param {string} path
 * @param {Policy} opened
 */
async function requireUnchanged(path, opened) {
  const [present] = await readSeveral([path]);
  const isGone = present instanceof ApiError;
  if (isGone && present.status !== 404) throw present;
  /** @param {Policy} it */
  const terms = (it) => JSON.stringify([it.pattern, it['apply-to'], it.priority, it.merge, it.definition]);
  if (!isGone && terms(present) === terms(opened)) return;
  // The next form is filled from the list.
  await refresh();
  throw new Error(t(isGone ? 'policy.deleted_meanwhile' : 'policy.changed_meanwhile', { name: opened.name }));
}

/**
 * @param {string} list "policies" or "operator-policies"
 * @param {Policy} [policy]
 */
function editPolicy(list, policy) {
  const name = textField('name', { required: true, maxlength: 255, value: policy?.name, readonly: Boolean(policy) });
  const vhost = selectField('vhost', policy ? [policy.vhost] : governedVhosts());
  const pattern = textField(
    'policy.pattern',
    { required: policy?.pattern !== '', value: policy?.pattern },
    t('policy.pattern_hint'),
  );
  const target = selectField(
    'policy.target',
    // Operator policies apply only to queues.
    Object.keys(TYPES_OF_TARGET)
      .filter((it) => list === 'policies' || it !== 'exchanges')
      .map((it) => [it, t(`target.${/** @type {Policy['apply-to']} */ (it)}`)]),
    policy?.['apply-to'],
  );
  const priority = numberField('policy.priority', policy?.priority ?? 0, -(2 ** 31));
  const merge = checkField('policy.merge', policy?.merge, t('policy.merge_hint'));
  withKey('apply-to', target);
  withKey('merge', merge);
  const settings = settingFields(
    list === 'policies' ? 'policy' : 'operator_policy',
    () => vhost.value,
    policy?.definition,
  );
  const showFitting = () => settings.showFor(TYPES_OF_TARGET[/** @type {Policy['apply-to']} */ (target.value)]);
  target.input.oninput = showFitting;
  showFitting();
  const path = () => at`${list}/${vhost.value}/${name.value || '~'}`;
  const body = () => ({
    pattern: pattern.value,
    'apply-to': target.value,
    priority: priority.value,
    merge: merge.value,
    definition: settings.value,
  });
  /** @returns {Promise<PolicyEffect>} */
  const tryOut = (given = body()) => request('POST', `${path()}/preview`, given);
  const preview = h('div', { class: 'preview' });
  const dialog = formDialog(
    t(policy ? 'policy.edit' : 'policy.add'),
    h(
      'div',
      { class: 'halves' },
      h('div', {}, fieldGrid(name, vhost, pattern, target, priority, merge), settings.node),
      preview,
    ),
    t('save'),
    async () => {
      if (!policy) await requireNew(name, path());
      const effect = await blaming(tryOut(), [/pattern/, pattern], ...settings.suspects);
      if (
        sayLoss(effect) &&
        !(await agreed(
          `${t('policy.save_question', { name: name.value })} ${sayLoss(effect)}`,
          t('policy.save_anyway'),
          table(effectColumns(effect), effect.objects),
        ))
      )
        return undefined;
      if (policy) await requireUnchanged(path(), policy);
      await request('PUT', path(), body());
      return t('policy.saved', { name: name.value, n: effect.changed });
    },
  );
  dialog.className = 'broad';
  previewWhileTyping(dialog, preview, async () => {
    if (!pattern.value) return h('p', { class: 'empty' }, t('policy.preview'));
    if (Object.keys(settings.value).length) return showEffect(await tryOut(), priority.value ?? 0);
    // A policy needs some key; with any that all queues follow the broker can say what matches.
    const { queues, exchanges, objects } = await tryOut({
      ...body(),
      definition: { 'max-length-bytes': Number.MAX_SAFE_INTEGER },
    });
    return [
      h('p', { role: 'status', class: 'note notice' }, t('policy.matches_both', { queues, exchanges })),
      objects.map((it) => it.name).join(', '),
    ];
  });
}

/**
 * @param {string} list
 * @param {Policy} policy
 */
function policyActions(list, policy) {
  const path = at`${list}/${policy.vhost}/${policy.name}`;
  const question = async () => {
    const effect = await request('POST', `${path}/preview`, { delete: true });
    return `${t('policy.delete_question', { name: policy.name, n: effect.changed })} ${sayLoss(effect)}`;
  };
  return bar(
    button(t('edit'), () => editPolicy(list, policy)),
    deleteButton('delete', path, question),
  );
}

/**
 * @param {string} list
 * @param {string[]} vhosts in which the user may change them
 */
function policyList(list, vhosts) {
  /** @type {Column<Policy>[]} */
  const columns = [
    { head: 'name', sort: 'name', cell: (it) => [it.name, ' ', vhostNote(it)] },
    { head: 'policy.pattern', cell: (it) => h('code', {}, it.pattern) },
    { head: 'policy.target', cell: (it) => t(`target.${it['apply-to']}`) },
    { head: 'settings', cell: (it) => settingLines(it.definition) },
    numberColumn('policy.priority', 'priority'),
    { head: 'actions', cell: (it) => fileNote(it) || (vhosts.includes(it.vhost) && policyActions(list, it)) },
  ];
  return pagedList({
    path: () => inChosenVhost(list),
    columns,
    order: '-priority',
    controls: vhosts.length > 0 && addButton('policy.add', () => editPolicy(list)),
    empty: 'policies.none',
  });
}

export default () => [
  heading(t('policies')),
  tabs([
    ['policy', 'policies', () => policyList('policies', governedVhosts())],
    [
      'operator_policy',
      'policies.operator',
      () => policyList('operator-policies', hasTag('administrator') ? vhostNames() : []),
    ],
  ]),
];
