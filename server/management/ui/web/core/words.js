// Texts, and numbers with their units.

/** @type {Record<TextKey, string>} */
const texts = Object.assign(
  {},
  ...(await Promise.all(
    ['.', 'findings', 'map', 'rules'].map(async (folder) => (await fetch(`${folder}/texts.json`)).json()),
  )),
);
const locale = texts['number.locale'];
const numbers = new Intl.NumberFormat(locale, { maximumFractionDigits: 1 });

/**
 * In a text {x} is that value, and {x|one|other} is one of the two, as x is 1 or not.
 * @param {TextKey} key
 * @param {Record<string, string | number>} values
 */
export function t(key, values = {}) {
  return texts[key].replace(/\{(\w+)(?:\|([^|}]*)\|([^}]*))?\}/g, (_, name, one, other) => {
    const value = values[name];
    if (one !== undefined) return value === 1 ? one : other;
    return typeof value === 'number' ? numbers.format(value) : value;
  });
}

export const MS_OF = { d: 864e5, h: 36e5, m: 6e4, s: 1e3, ms: 1 };
export const BYTES_OF = { TB: 1e12, GB: 1e9, MB: 1e6, kB: 1e3, B: 1 };

/**
 * @param {number} amount
 * @param {Record<string, number>} units largest first
 */
function inLargestUnit(amount, units) {
  const [unit, size] = Object.entries(units).filter(([, one]) => Math.abs(amount) >= one || one === 1)[0];
  const n = amount / size;
  return t(/** @type {TextKey} */ (`unit.${unit}`), { n: n >= 10 ? Math.round(n) : Math.round(n * 10) / 10 });
}

export const sayCount = (n = 0) => numbers.format(Math.abs(n) >= 10 ? Math.round(n) : n);
export const sayBytes = (n = 0) => inLargestUnit(n, BYTES_OF);
/** @param {number | null} [ms] */
export const sayDuration = (ms) => (ms == null ? '' : inLargestUnit(ms, MS_OF));
export const perSecond = (n = 0) => t('unit.rate', { n: sayCount(n) });
export const bytesPerSecond = (n = 0) => t('unit.rate', { n: sayBytes(n) });
/** @param {number} ms since 1970 */
export const sayTime = (ms) =>
  new Date(ms).toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' });
/** @param {number} ms since 1970 */
export const sayTimeAndAge = (ms) =>
  ms > Date.now() ? sayTime(ms) : t('time.ago', { time: sayTime(ms), age: sayDuration(Date.now() - ms) });
/** @param {unknown} truth */
export const yesOrNo = (truth) => t(truth ? 'yes' : 'no');
/** @param {unknown} value */
export const sayValue = (value) => (typeof value === 'string' && value ? value : JSON.stringify(value));
/** @param {unknown} error */
export const sayError = (error) => (error instanceof Error ? error.message : String(error));

/**
 * Exactly: "1 minute 30 seconds".
 * @param {number} ms
 */
export function spellDuration(ms) {
  const parts = [];
  for (const [unit, size] of Object.entries(MS_OF)) {
    if (ms >= size || (size === 1 && !parts.length))
      parts.push(t(/** @type {TextKey} */ (`spelled.${unit}`), { n: Math.floor(ms / size) }));
    ms %= size;
  }
  return parts.join(' ');
}

/**
 * The value of an argument or of a policy's key.
 * @param {string} key
 * @param {unknown} value
 */
export function saySetting(key, value) {
  if (typeof value !== 'number' || value < 0) return sayValue(value);
  if (/(ttl|expires|timeout|retry-min|retry-max)$/.test(key)) return spellDuration(value);
  return /(bytes|examined-body)$/.test(key) ? sayBytes(value) : String(value);
}

/** @param {Table} settings */
export const saySettings = (settings) =>
  Object.entries(settings)
    .map(([key, value]) => `${key}: ${saySetting(key, value)}`)
    .join(', ');

/**
 * Names often differ at their ends, so the middle goes.
 * @param {string} text
 * @param {number} most
 */
export function shortened(text, most) {
  const letters = [...text];
  return letters.length > most ? [...letters.slice(0, most / 2), '…', ...letters.slice(1 - most / 2)].join('') : text;
}
