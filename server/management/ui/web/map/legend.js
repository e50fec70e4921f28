// The legend of the map, and its lines as a table.
import { h, svg } from '../core/dom.js';
import { t } from '../core/words.js';
import { table } from '../parts/table.js';
import { drawMark } from './drawing.js';
import { nameOf, sayCondition, sayRate, sayWay } from './labels.js';

/** @type {(label: TextKey, look: string, shape: Content) => HTMLElement} */
const entry = (label, look, shape) =>
  h('li', {}, svg('svg', { width: 22, height: 14, 'aria-hidden': 'true' }, svg('g', { class: look }, shape)), t(label));
const boxShape = (rx = 2) => svg('rect', { x: 1, y: 1, width: 20, height: 12, rx });
const lineShape = () => svg('path', { d: 'M0 7H22', 'stroke-width': 2 });

/**
 * Rare kinds of lines are listed only if the map has one.
 * @param {MapData} map
 */
export function legendOf({ lines }) {
  const has = (/** @type {MapLine['way']} */ way) => lines.some((it) => it.way === way);
  return [
    entry('map.legend.client', 'box consumer', boxShape()),
    entry('map.legend.exchange', 'box exchange', boxShape(6)),
    entry('map.legend.queue', 'box queue', boxShape()),
    entry('map.legend.warning', 'warning', drawMark('warning', 13, 7)),
    entry('map.legend.loss', 'alarm', drawMark('alarm', 13, 7)),
    entry('map.legend.busy', 'line busy', lineShape()),
    entry('map.legend.idle', 'line', lineShape()),
    has('dead_letter') && entry('map.way.dead_letter', 'line dead_letter', lineShape()),
    has('alternate') && entry('map.way.alternate', 'line alternate', lineShape()),
    has('federation') && entry('map.way.federation', 'line federation', lineShape()),
    has('control') && entry('map.way.control', 'line control', lineShape()),
    lines.some((it) => it.rule) && h('li', { class: 'rule' }, t('map.legend.rule')),
  ];
}

/** @param {MapLine} line */
function conditionList(line) {
  const all = [line.rule || line.key, ...line.others];
  if (!['binding', 'consumes'].includes(line.way) || !all.some(Boolean)) return sayCondition(line);
  if (line.count > all.length) all.push(t('map.unlisted', { n: line.count - all.length }));
  return all.map((text) => h('div', {}, text || t('map.unconditional')));
}

/** @param {MapData} map */
export const lineTable = ({ boxes, lines }) =>
  table(
    [
      { head: 'from', cell: (it) => nameOf(boxes[it.from]) },
      { head: 'to', cell: (it) => nameOf(boxes[it.to]) },
      { head: 'map.way', cell: sayWay },
      { head: 'map.condition', cell: conditionList },
      { head: 'map.rate', number: true, cell: sayRate },
    ],
    lines,
  );
