// The words on the map, and how much room they need.
import { perSecond, shortened, t } from '../core/words.js';
import { exchangeName } from '../parts/blocks.js';

/** The smallest text on the map, in pixels. map/style.css has the same sizes and weights. */
export const SMALL_TEXT = 12;
/** A map that is too wide by at most this factor gets smaller text, so that none of its columns is cut off. */
export const SQUEEZE_MAX = 1.15;
const FONTS = { name: '500 12.5px', small: `${SMALL_TEXT}px` };
const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
const family = getComputedStyle(document.documentElement).fontFamily;

/**
 * @param {string} text
 * @param {keyof typeof FONTS} font
 */
export function widthOf(text, font) {
  ruler.font = `${FONTS[font]} ${family}`;
  return Math.ceil(ruler.measureText(text).width);
}

/**
 * Shortens a text to a width. A name loses its middle, because names often differ at the end. A label loses its end.
 * @param {string} text
 * @param {keyof typeof FONTS} font
 * @param {number} width
 */
export function fitted(text, font, width) {
  let shown = text;
  for (let length = Math.min([...text].length - 1, 80); length > 3 && widthOf(shown, font) > width; length--)
    shown = font === 'name' ? shortened(text, length) : `${[...text].slice(0, length).join('')}…`;
  return shown;
}

/**
 * A group is named after the common prefix of its members.
 * @param {Box} box
 */
export function nameOf({ name, last, members }) {
  if (members === 1) return exchangeName(name);
  const letters = [...last];
  const length = letters.findIndex((letter, i) => letter !== [...name][i]);
  return length > 0 ? `${letters.slice(0, length).join('')}*` : `${name} – ${last}`;
}

/** @param {Box} box */
export function sayKind({ kind, members, detail }) {
  if (members > 1) return t(`map.${kind}s`, { n: members });
  if (kind === 'exchange') return t('map.typed_exchange', { type: detail });
  if (kind === 'queue' && (detail === 'stream' || detail === 'quorum')) return t(`map.${detail}`);
  return t(`map.${kind}`);
}

/** @param {{rate: number, exact: boolean}} line */
export const sayRate = ({ rate, exact }) => (exact ? perSecond(rate) : t('map.bound', { rate: perSecond(rate) }));

/**
 * The rule or the key that selects the messages of a line, with the number of further bindings or consumers.
 * @param {MapLine} line
 */
export function sayCondition({ way, count, key, rule }) {
  if (way === 'alternate') return t('way.alternate');
  const first = rule.replace(/\s+/g, ' ') || (way === 'binding' ? key : '');
  if (count === 1 || (way !== 'binding' && !first)) return first;
  if (first && count < 10) return t('map.more', { first, n: count - 1 });
  return t(way === 'binding' ? 'map.bindings' : 'map.consumers', { n: count });
}

/** @param {MapLine} line */
export const sayWay = ({ way }) => t(`map.way.${way}`);
