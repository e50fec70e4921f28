// Boxes and lines as SVG, and the same lines as a table.
import { addressOf } from '../core/address.js';
import { svg } from '../core/dom.js';
import { perSecond, shortened, t } from '../core/words.js';
import { BOX, layOut } from './layout.js';
import { exchangeName } from '../parts/blocks.js';
import { table } from '../parts/table.js';

const BEND = 30;

/**
 * A group is called by what its names begin with.
 * @param {Box} box
 */
function labelOf({ name, last, members }) {
  if (members === 1) return exchangeName(name);
  const letters = [...last];
  const common = letters
    .slice(
      0,
      letters.findIndex((letter, i) => letter !== [...name][i]),
    )
    .join('');
  return common ? `${common}*` : `${name} – ${last}`;
}

/** @param {Line} line */
const sayRate = ({ rate, exact }) => (exact ? perSecond(rate) : t('map.bound', { rate: perSecond(rate) }));
/** @param {Line} line */
const sayWay = ({ way, count, key }) =>
  way !== 'binding' ? t(`way.${way}`) : count > 1 ? t('map.bindings', { n: count }) : key;

/**
 * @param {Box} box
 * @param {{x: number, y: number}} place
 * @param {string} vhost
 */
function drawBox(box, { x, y }, vhost) {
  const { kind, name, last, members, detail, waiting } = box;
  const href =
    members > 1
      ? addressOf('map', { vhost, kind, first: name, last })
      : kind === 'queue' || kind === 'exchange'
        ? addressOf(kind, { vhost, name })
        : addressOf('client', { name: detail });
  const about = [
    members === 1 && (kind === 'exchange' || detail === 'stream')
      ? detail
      : t(members > 1 ? `map.${kind}s` : `map.${kind}`, { n: members }),
    waiting && t('map.waiting', { n: waiting }),
  ]
    .filter(Boolean)
    .join(', ');
  const shape = (offset = 0) =>
    svg('rect', {
      x: offset,
      y: offset,
      width: BOX.width,
      height: BOX.height,
      rx: kind === 'exchange' ? BOX.height / 2 : 4,
    });
  return svg(
    'a',
    { href, class: `box ${kind} ${box.severity} ${box.chosen ? 'chosen' : ''}`, transform: `translate(${x} ${y})` },
    svg('title', {}, `${labelOf(box)}: ${about}`),
    members > 1 && shape(4),
    shape(),
    svg('text', { x: BOX.width / 2, y: 19 }, shortened(labelOf(box), 18)),
    svg('text', { x: BOX.width / 2, y: 35, class: 'small' }, about),
  );
}

/**
 * @param {FlowMap} map
 * @param {string} vhost
 */
export function drawMap(map, vhost) {
  const places = layOut(map);
  const gap = BOX.column - BOX.width;
  /** @type {{x: number, y: number}[]} */
  const labelled = [];
  // The busiest come first, since a label is left out where it would cover another.
  const drawn = [...map.lines]
    .sort((a, b) => b.rate - a.rate)
    .map((line) => {
      const [from, to] = [places[line.from], places[line.to]];
      const [x1, y1, x2, y2] = [from.x + BOX.width, from.y + BOX.height / 2, to.x, to.y + BOX.height / 2];
      // Lines that join bend late and lines that part bend early, so each has a stretch of its own for its label.
      const joins = map.lines.filter((it) => it.to === line.to).length > 1;
      const lane = y1 + BOX.row / 2;
      const d =
        x2 > x1
          ? `M${x1} ${y1}H${x2 - (joins ? BEND + 8 : gap)}c${BEND * 0.7} 0 ${BEND * 0.3} ${y2 - y1} ${BEND} ${y2 - y1}H${x2}`
          : `M${x1} ${y1}c30 0 30 ${lane - y1} 0 ${lane - y1}H${x2}C${x2 - 40} ${lane} ${x2 - 40} ${y2} ${x2} ${y2}`;
      const wish = x2 < x1 || joins ? { x: x1 + (gap - BEND) / 2, y: y1 } : { x: x2 - (gap - BEND) / 2, y: y2 };

      const spot = !labelled.some(({ x, y }) => Math.abs(x - wish.x) < gap && y === wish.y) && wish;
      if (spot) labelled.push(spot);
      return [
        svg(
          'path',
          {
            d,
            class: `line ${line.way} ${line.rate ? 'busy' : ''}`,
            'marker-end': 'url(#arrow)',
            'stroke-width': (1.2 + Math.log10(1 + line.rate)).toFixed(1),
          },
          svg('title', {}, `${sayWay(line)} ${sayRate(line)}`),
        ),
        spot && [
          line.way !== 'publishes' &&
            line.way !== 'consumes' &&
            svg('text', { ...spot, dy: -6, class: 'small label' }, shortened(sayWay(line), 14)),
          line.rate > 0 && svg('text', { ...spot, dy: 16, class: 'label' }, sayRate(line)),
        ],
      ];
    });
  return [
    svg(
      'g',
      { 'aria-hidden': 'true' },
      drawn.map((it) => it[0]),
      drawn.map((it) => it[1]),
    ),
    svg(
      'g',
      {},
      map.boxes.map((box, i) => drawBox(box, places[i], vhost)),
    ),
  ];
}

/** @param {FlowMap} map */
export const lineTable = ({ boxes, lines }) =>
  table(
    [
      { head: 'from', cell: (it) => labelOf(boxes[it.from]) },
      { head: 'to', cell: (it) => labelOf(boxes[it.to]) },
      { head: 'map.way', cell: sayWay },
      { head: 'messages', number: true, cell: sayRate },
    ],
    lines,
  );
