// The form fields for the arguments of a queue or exchange, and for the keys of a policy.
import { h, patch } from '../core/dom.js';
import { t } from '../core/words.js';
import { FieldError, withKey } from './fields.js';
import { fieldGrid } from './forms.js';
import { SETTING_GROUPS } from './setting-keys.js';
import { unknownArgumentWarnings } from './unknown-arguments.js';
import { jsonField } from './value-fields.js';

// A form with more fields than this starts with only its first groups open.
const MAX_OPEN_FIELDS = 10;

/** @typedef {'argument' | 'policy' | 'operator_policy'} SettingSource */

/**
 * Returns nothing if the source cannot set this key.
 * @param {import('./setting-keys.js').SettingKey} setting
 * @param {SettingSource} source
 */
function usage([argument, , , types, inPolicy], source) {
  if (source === 'argument') return types.length ? { key: argument, types } : undefined;
  if (!inPolicy || (source === 'operator_policy' && !inPolicy.operator)) return undefined;
  return { key: inPolicy.key ?? argument.replace(/^x-/, ''), types: inPolicy.types ?? types };
}

/**
 * @param {SettingSource} source
 * @param {() => string} vhost
 * @param {Table} given the current values
 */
export function settingFields(source, vhost, given = {}) {
  const groups = SETTING_GROUPS.map(([title, settings]) => {
    const members = settings.flatMap((setting) => {
      const [, label, make] = setting;
      const used = usage(setting, source);
      return used ? { ...used, field: withKey(used.key, make(label, given[used.key], vhost)) } : [];
    });
    const grid = fieldGrid(...members.map((it) => it.field));
    return { members, node: h('details', { class: 'group' }, h('summary', {}, t(title)), grid) };
  });
  const all = groups.flatMap((it) => it.members);
  const shown = (members = all) => members.filter((it) => !it.field.node.hidden);
  const typed = (members = all) =>
    Object.fromEntries(
      shown(members)
        .map(({ key, field }) => [key, field.value])
        .filter(([, value]) => value || value === 0),
    );
  // A value that no field can hold, such as the empty name of the default exchange, is kept as JSON.
  const inFields = typed();
  const others = jsonField(
    source === 'argument' ? 'setting.other_arguments' : 'setting.others',
    Object.fromEntries(Object.entries(given).filter(([key]) => !(key in inFields))),
  );
  const warnings = h('div', { 'aria-live': 'polite' });
  others.input.addEventListener('input', () => {
    const isReadable = others.input.ariaInvalid !== 'true';
    patch(warnings, source === 'argument' && isReadable && unknownArgumentWarnings(Object.keys(others.value)));
  });
  // Clearing a field can correct the error about a key that is set twice.
  for (const { node } of groups) node.addEventListener('input', () => others.input.dispatchEvent(new Event('input')));

  /**
   * Throws FieldError if a key is set both in a field and in the JSON.
   * @param {Table} more the values of the form's own fields
   * @returns {Table}
   */
  function valueWith(more) {
    const filled = { ...typed(), ...more };
    const key = Object.keys(others.value).find((it) => Object.hasOwn(filled, it));
    if (key) throw new FieldError(others, t('setting.twice', { key }));
    return { ...others.value, ...filled };
  }
  return {
    node: [groups.map((it) => it.node), fieldGrid(others), warnings],
    valueWith,
    /**
     * Shows only the keys that apply to these types. A hidden field keeps its text, but is not part of the value.
     * A key that was given stays visible, so that saving cannot remove it unnoticed.
     * @param {string[]} types
     */
    showFor(types) {
      for (const it of all) it.field.node.hidden = !(it.key in inFields || it.types.some((one) => types.includes(one)));
      for (const { node, members } of groups) node.hidden = !shown(members).length;
      for (const [i, { node, members }] of groups.filter((it) => !it.node.hidden).entries())
        node.open ||= i < 2 || shown().length <= MAX_OPEN_FIELDS || members.some((it) => it.key in inFields);
    },
    /** @returns {Table} */
    get value() {
      return valueWith({});
    },
    /** @returns {[RegExp, Field<unknown>][]} for blaming() */
    get suspects() {
      return [
        ...shown().map(({ key, field }) => /** @type {[RegExp, Field<unknown>]} */ ([new RegExp(`${key}'`), field])),
        [/invalid arg|recognised/, others],
      ];
    },
  };
}
