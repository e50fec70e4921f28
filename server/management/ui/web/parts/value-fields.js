// Fields for numbers, amounts with units, JSON, and names of what exists.
import { ApiError, at, parseJson, read, readSeveral, withQuery } from '../core/api.js';
import { debounced, h, newId, patch } from '../core/dom.js';
import { BYTES_OF, MS_OF, spellDuration, t } from '../core/words.js';
import { FieldError, lineInput, makeField, textField } from './fields.js';

/**
 * @param {TextKey} label
 * @param {number} [value]
 */
export const numberField = (label, value, min = 0) =>
  makeField(label, lineInput({ type: 'number', min, value }), (text) => (text ? Number(text) : undefined));

/**
 * As numberField(), but it allows fractions.
 * @param {TextKey} label
 * @param {number} [value]
 */
export const decimalField = (label, value) =>
  makeField(label, lineInput({ type: 'number', min: 0, step: 'any', value }), (it) => (it ? Number(it) : undefined));

/**
 * "1m 30s". A number without a unit is refused, since whoever types 30 seldom means milliseconds.
 * @param {string} text
 * @param {Record<string, number>} units
 * @param {TextKey} advice
 */
function parseAmount(text, units, advice) {
  if (!text.trim()) return undefined;
  let sum = 0;
  const rest = text.replace(/(\d+(?:\.\d+)?)\s*([a-z]+)/gi, (_, n, unit) => {
    sum += n * units[unit];
    return '';
  });
  if ((rest.trim() && text.trim() !== '0') || !Number.isSafeInteger(Math.round(sum))) throw new Error(t(advice));
  return Math.round(sum);
}

/**
 * @param {number | undefined} amount
 * @param {Record<string, number>} units
 */
function typedAmount(amount, units) {
  if (!amount) return amount;
  const [unit, size] = Object.entries(units).filter(([, one]) => amount % one === 0 || one === 1)[0];
  return `${amount / size}${unit}`;
}

/**
 * @param {TextKey} label
 * @param {number} [ms]
 */
export const durationField = (label, ms) =>
  makeField(
    label,
    lineInput({ value: typedAmount(ms, MS_OF) }),
    (text) => parseAmount(text, { ...MS_OF, sec: MS_OF.s, min: MS_OF.m }, 'field.duration'),
    (value) => (value === undefined ? t('field.duration') : spellDuration(value)),
  );

/**
 * @param {TextKey} label
 * @param {number} [bytes]
 */
export const sizeField = (label, bytes) =>
  makeField(
    label,
    lineInput({ value: typedAmount(bytes, BYTES_OF) }),
    (text) => parseAmount(text, { ...BYTES_OF, KB: 1e3, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 }, 'field.size'),
    (n) => (n === undefined ? t('field.size') : t('spelled.bytes', { n })),
  );

/**
 * @param {TextKey} label
 * @param {Table | string} given
 * @returns {Field<Table>}
 */
export function jsonField(label, given = '') {
  const text = typeof given === 'string' ? given : JSON.stringify(given).replace(/^{}$/, '');
  return makeField(label, h('textarea', { rows: 2, spellcheck: 'false' }, text), (typed) => {
    try {
      return parseJson(typed.trim().replace(/^[^{].*|^$/s, '{$&}'));
    } catch {
      throw new Error(t('field.json'));
    }
  });
}

/**
 * Offers names while one is typed. existing() gives the value, or throws with the nearest name.
 * @param {TextKey} label
 * @param {() => string} kind
 * @param {() => string} vhost
 * @param {Attributes} attributes
 */
export function nameField(label, kind, vhost, attributes = {}) {
  const offers = h('datalist', { id: newId() });
  const field = textField(label, { list: offers.id, maxlength: 255, ...attributes });
  /** @returns {Promise<Hits>} */
  const search = () => read(withQuery(at`search/${vhost()}`, { kind: kind(), q: field.value }));
  field.input.onfocus = field.input.oninput = debounced(async (isLatest) => {
    const hits = await search().catch(() => null);
    if (isLatest())
      patch(
        offers,
        hits?.items.map(({ name }) => h('option', { value: name })),
      );
  });
  field.node.append(offers);
  const existing = async () => {
    const name = field.value;
    const nearest = name && (await search()).items[0]?.name;
    if (nearest === name) return name;
    const missing = t(kind() === 'queue' ? 'field.no_queue' : 'field.no_exchange', { name });
    throw new FieldError(field, nearest ? `${missing} ${t('field.nearest', { name: nearest })}` : missing);
  };
  return Object.assign(field, { existing });
}

/**
 * A PUT would replace what is there without a word.
 * @param {Field<string>} field
 * @param {string} path
 */
export async function requireNew(field, path) {
  const [answer] = await readSeveral([path]);
  if (!(answer instanceof ApiError)) throw new FieldError(field, t('field.taken', { name: field.value }));
}

const STREAM_UNITS = { Y: 365 * MS_OF.d, M: 30 * MS_OF.d, D: MS_OF.d, h: MS_OF.h, m: MS_OF.m, s: MS_OF.s };

/**
 * A duration whose value is text, as streams have it: "7D".
 * @param {TextKey} label
 */
export function intervalField(label, value = '') {
  const msOf = (/** @type {string} */ text) =>
    parseAmount(text, { ...STREAM_UNITS, d: MS_OF.d }, 'field.duration') ?? 0;
  return makeField(
    label,
    lineInput({ value }),
    (text) => typedAmount(Math.ceil(msOf(text) / 1000) * 1000, STREAM_UNITS) || '',
    (text) => (text ? spellDuration(msOf(String(text))) : t('field.duration')),
  );
}
