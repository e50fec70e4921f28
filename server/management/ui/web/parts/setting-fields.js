// The form fields for the arguments of a queue or exchange, and for the keys of a policy.
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { withKey } from './fields.js';
import { fieldGrid } from './forms.js';
import { SETTING_GROUPS } from './setting-keys.js';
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
  if (source === 'argument') return { key: argument, types };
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
    'setting.others',
    Object.fromEntries(Object.entries(given).filter(([key]) => !(key in inFields))),
  );
  return {
    node: [groups.map((it) => it.node), fieldGrid(others)],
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
      return { ...others.value, ...typed() };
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
