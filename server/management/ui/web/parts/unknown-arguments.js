// Warnings about misspelt arguments of a queue or exchange. The broker accepts them, and they have no effect.
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { ARGUMENTS_WITHOUT_FIELD, SETTING_GROUPS } from './setting-keys.js';

const KNOWN = [...SETTING_GROUPS.flatMap(([, settings]) => settings.map(([key]) => key)), ...ARGUMENTS_WITHOUT_FIELD];

/**
 * Counts the characters that must be inserted, removed or replaced to turn one text into the other.
 * @param {string} from
 * @param {string} to
 */
function editDistance(from, to) {
  let above = Array.from({ length: to.length + 1 }, (_, i) => i);
  for (const letter of from) {
    const row = [above[0] + 1];
    for (let i = 0; i < to.length; i++)
      row.push(Math.min(row[i] + 1, above[i + 1] + 1, above[i] + (letter === to[i] ? 0 : 1)));
    above = row;
  }
  return above[to.length];
}

/** @param {string} key */
function warning(key) {
  const distances = KNOWN.map((known) => editDistance(key, known));
  const least = Math.min(...distances);
  const advice = least <= key.length / 2 && [' ', t('field.nearest', { name: KNOWN[distances.indexOf(least)] })];
  return h('p', { class: 'note warning' }, t('setting.unknown', { key }), advice);
}

/** @param {string[]} keys */
export const unknownArgumentWarnings = (keys) =>
  keys.filter((key) => key.startsWith('x-') && !KNOWN.includes(key)).map(warning);
