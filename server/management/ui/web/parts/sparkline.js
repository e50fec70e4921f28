// A small chart without axes, for table cells and tiles.
import { h, svg } from '../core/dom.js';

/**
 * The vertical axis starts at 0. Returns nothing if there is no history, or if every value is 0.
 * @param {number[]} values oldest first
 * @param {string} tone a class such as "notice" or "warning"
 */
export function sparkline(values, tone = 'notice') {
  const top = Math.max(...values);
  if (values.length < 2 || top <= 0) return '';
  const right = values.length - 1;
  const points = values.map((value, i) => `${i},${Math.round(100 - (value / top) * 90)}`).join(' ');
  return svg(
    'svg',
    { class: `sparkline ${tone}`, viewBox: `0 0 ${right} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    svg('polygon', { points: `0,100 ${points} ${right},100` }),
    svg('polyline', { points }),
  );
}

/**
 * A figure with its recent history. The request must have the parameter `chart`.
 * @param {Content} figure
 * @param {Details | undefined} details
 * @param {string} [tone]
 */
export const withTrend = (figure, details, tone) =>
  h('span', { class: 'trend' }, sparkline(details?.chart?.values ?? [], tone), h('span', {}, figure));
