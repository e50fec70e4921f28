// Shows which rules match the sample message.
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { aside, badge } from '../parts/blocks.js';
import { highlightRule, ruleCode } from './syntax.js';

/** @param {RuleTrial['fields'][number]} field */
function fieldValue({ name, type, value }) {
  const literal = type === 'text' ? `'${String(value).replaceAll("'", "''")}'` : JSON.stringify(value);
  return h(
    'li',
    {},
    ruleCode(name),
    ' ',
    type === 'null' || type === 'structure'
      ? t(`trial.${type}`)
      : [t('trial.is'), ' ', h('code', {}, highlightRule(literal))],
  );
}

/** @param {RuleTrial['matches'][number]} match */
const matchRow = (match) =>
  h(
    'li',
    { class: match.outranked && 'outranked' },
    h(
      'span',
      { class: 'badges' },
      h('b', {}, match.destination || t('trial.no_destination')),
      match.draft && badge(t('trial.draft'), 'notice'),
      match.outranked && badge(t('trial.outranked'), 'warning'),
    ),
    match.rule === null ? aside(t('trial.by_key')) : ruleCode(match.rule),
  );

/**
 * @param {RuleTrial} trial
 * @returns {[text: TextKey, tone: string]}
 */
function outcome({ too_costly, draft_matches, draft_outranked }) {
  if (too_costly) return ['trial.too_costly', 'alarm'];
  if (draft_outranked) return ['trial.loses', 'warning'];
  return draft_matches ? ['trial.matches', 'done'] : ['trial.misses', 'none'];
}

/**
 * The result in one line, for screens on which the whole result is far below the rule.
 * @param {RuleTrial} trial
 */
export function shortVerdict(trial) {
  const [text, tone] = outcome(trial);
  return h('b', { class: tone }, t(text));
}

/** @param {RuleTrial} trial */
function verdict(trial) {
  const [text, tone] = outcome(trial);
  return h('div', { class: `note ${tone}` }, h('b', {}, t(text)), h('ul', {}, trial.fields.map(fieldValue)));
}

/**
 * @param {RuleTrial | undefined} trial undefined if there is no sample
 * @param {boolean} hasDraft
 * @returns {Content}
 */
export function trialView(trial, hasDraft) {
  if (!trial) return h('p', { class: 'empty' }, t('trial.no_sample'));
  if (trial.too_costly) return h('p', { class: 'note alarm' }, t('trial.too_costly'));
  const hidden = trial.match_count - trial.matches.length;
  return [
    hasDraft && verdict(trial),
    h('h3', {}, t(trial.match_count ? 'trial.count' : 'trial.none', { n: trial.match_count })),
    trial.match_count > 0 &&
      h(
        'ul',
        { class: 'rows trial-matches', tabindex: 0, 'aria-label': t('trial.list') },
        trial.matches.map(matchRow),
        hidden > 0 && h('li', {}, aside(t('trial.more', { n: hidden }))),
      ),
  ];
}
