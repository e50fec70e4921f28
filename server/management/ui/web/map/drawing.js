// Draws a map as SVG.
import { addressOf } from '../core/address.js';
import { svg } from '../core/dom.js';
import { sayCount, t } from '../core/words.js';
import { buildGraph } from './graph.js';
import { SQUEEZE_MAX, fitted, nameOf, sayCondition, sayKind, sayRate, sayWay, widthOf } from './labels.js';
import { heightForPorts, layOut, pathOf } from './layout.js';

const INSET = 8;
// Figures get a fixed width, so that the map does not move when they change.
const FIGURE_WIDTH = 44;
const MARK_WIDTH = 16;
const SHORTCUT_FRAME_WIDTH = 32;
const NAME_WIDTH_MAX = 200;
const LABEL_WIDTHS = [320, 220, 180, 150, 120];
const compact = new Intl.NumberFormat(t('number.locale'), { notation: 'compact' });

/** @param {Box} box */
const hasTwoRows = ({ kind, members }) => (kind !== 'queue' && kind !== 'consumer') || members > 1;
/**
 * The width of a box without its name.
 * @param {Box} box
 */
const frameWidth = ({ kind }) =>
  2 * INSET +
  { publisher: 0, upstream: MARK_WIDTH, exchange: MARK_WIDTH, queue: MARK_WIDTH + FIGURE_WIDTH, consumer: 0 }[kind];
/** @param {Box} box */
const subtitleOf = (box) => (box.kind === 'exchange' && box.members === 1 ? box.detail : sayKind(box));

/**
 * To keep the map narrow, only a line into a queue shows its rate beside its key or rule. The tooltip always has it.
 * @param {MapData} map
 * @param {MapLine} line
 */
const rateWidth = (map, line) => (map.boxes[line.to].kind === 'queue' || !sayCondition(line) ? FIGURE_WIDTH : 0);

/**
 * Lays the map out with the longest labels that fit into `width`. If none do, the map is wider.
 * @param {MapData} map
 * @param {number} width
 */
export function arrange(map, width) {
  const withLabelsOf = (/** @type {number} */ most) =>
    layOut(
      buildGraph(map, {
        box(box, lines) {
          const text = Math.max(widthOf(nameOf(box), 'name'), hasTwoRows(box) ? widthOf(subtitleOf(box), 'small') : 0);
          const ports = box.kind === 'queue' && lines < 4 ? 0 : heightForPorts(lines);
          return [Math.min(text, NAME_WIDTH_MAX) + frameWidth(box), Math.max(hasTwoRows(box) ? 40 : 26, ports)];
        },
        shortcut: (lines) => [
          Math.min(widthOf(nameOf(map.boxes[lines[0].to]), 'small'), NAME_WIDTH_MAX) + SHORTCUT_FRAME_WIDTH,
          Math.max(20, heightForPorts(lines.length)),
        ],
        label(line) {
          if (line.way === 'publishes' || line.way === 'dead_letter' || line.way === 'control') return 0;
          return Math.min(widthOf(sayCondition(line), 'small'), most) + rateWidth(map, line);
        },
      }),
    );
  const roomy = withLabelsOf(LABEL_WIDTHS[0]);
  // Shorter labels gain little, so they are not tried on a map that is much too wide.
  if (roomy.width <= width || roomy.width > width * 1.5) return roomy;
  for (const most of LABEL_WIDTHS.slice(1)) {
    const layout = withLabelsOf(most);
    if (layout.width <= width * (most === LABEL_WIDTHS.at(-1) ? SQUEEZE_MAX : 1)) return layout;
  }
  return roomy;
}

/**
 * @param {Box} box
 * @param {string} vhost
 */
function addressOfBox({ kind, name, last, members, detail }, vhost) {
  if (members > 1) return addressOf('map', { vhost, kind, first: name, last });
  if (kind === 'upstream') return addressOf('federation', {});
  const isClient = kind === 'publisher' || kind === 'consumer';
  return isClient ? addressOf('client', { name: detail }) : addressOf(kind, { vhost, name });
}

/**
 * Shows a problem by its shape as well as by its colour: a triangle for a warning, and a disc for loss.
 * @param {string} tone
 * @param {number} x the centre
 * @param {number} y
 */
export const drawMark = (tone, x, y) =>
  (tone === 'alarm' || tone === 'warning') &&
  svg(
    'g',
    { class: 'mark', transform: `translate(${x} ${y})` },
    tone === 'alarm' ? svg('circle', { r: 6.5 }) : svg('path', { d: 'M0 -7L7.5 6H-7.5z' }),
    svg('path', { class: 'sign', d: tone === 'alarm' ? 'M-2.5 -2.5l5 5m0 -5l-5 5' : 'M0 -2v3m0 2.5v.1' }),
  );

/**
 * @param {MapData} map
 * @param {number} index
 * @param {MapCell} cell
 * @param {MapFinding[]} allFindings
 * @param {string} vhost
 */
function drawBox(map, index, { x, y, width, height }, allFindings, vhost) {
  const box = map.boxes[index];
  const { kind, members, waiting } = box;
  const findings = allFindings.filter((it) => it.kind === kind && it.name >= box.name && it.name <= box.last);
  const tone = findings.some((it) => it.loss) ? 'alarm' : (findings[0]?.severity ?? box.severity);
  const sent = map.lines.filter((it) => it.from === index);
  const subtitle =
    kind === 'publisher' && members === 1
      ? sayRate({ rate: sent.reduce((sum, it) => sum + it.rate, 0), exact: sent.every((it) => it.exact) })
      : subtitleOf(box);
  const isStream = kind === 'queue' && members === 1 && box.detail === 'stream';
  const figure = isStream ? t('map.stream') : waiting < 10_000 ? sayCount(waiting) : compact.format(waiting);
  const about = [sayKind(box), waiting && t('map.ready', { n: waiting })].filter(Boolean).join(', ');
  const shape = (offset = 0) =>
    svg('rect', { x: offset, y: offset - height / 2, width, height, rx: kind === 'exchange' ? 12 : 4 });
  return svg(
    'a',
    {
      href: addressOfBox(box, vhost),
      class: `box ${kind} ${tone} ${box.chosen ? 'chosen' : ''}`,
      transform: `translate(${x} ${y})`,
      'data-box': index,
    },
    svg('title', {}, [`${nameOf(box)}: ${about}`, ...(members > 1 ? [] : findings.map((it) => it.text))].join('\n')),
    members > 1 && shape(3),
    shape(),
    svg('text', { x: INSET, y: hasTwoRows(box) ? -3 : 4.5 }, fitted(nameOf(box), 'name', width - frameWidth(box))),
    hasTwoRows(box) && svg('text', { x: INSET, y: 12, class: 'small' }, subtitle),
    kind === 'queue' && svg('text', { x: width - INSET, y: 4.5, class: `small end ${waiting ? 'ready' : ''}` }, figure),
    drawMark(tone, width - INSET - 6 - (kind === 'queue' ? FIGURE_WIDTH : 0), 0),
  );
}

/**
 * @param {MapData} map
 * @param {MapShortcut} shortcut
 */
function drawShortcut(map, { cell: { x, y, width, height }, lines: [line] }) {
  const name = nameOf(map.boxes[line.to]);
  return svg(
    'g',
    { class: `shortcut ${line.way}`, transform: `translate(${x} ${y})`, 'data-box': line.to },
    svg('title', {}, `${sayWay(line)}: ${name}`),
    svg('rect', { y: -height / 2, width, height, rx: 10 }),
    svg('path', { d: 'M11 -1h5a2.5 2.5 0 0 1 0 5h-2M13 -4l-3 3 3 3' }),
    svg('text', { x: 24, y: 4, class: 'small' }, fitted(name, 'small', width - SHORTCUT_FRAME_WIDTH)),
  );
}

/**
 * @param {MapData} map
 * @param {MapRoute} route
 */
function drawLine(map, route) {
  const { line, label } = route;
  const ends = t('map.ends', { from: nameOf(map.boxes[line.from]), to: nameOf(map.boxes[line.to]) });
  const condition = sayCondition(line);
  const showsRate = line.rate > 0 && rateWidth(map, line) > 0;
  const thickness = (1 + Math.min(Math.log10(1 + line.rate), 2.5)).toFixed(1);
  return svg(
    'g',
    { class: `line ${line.way} ${line.rate ? 'busy' : ''}` },
    svg('title', {}, [ends, condition, `${sayWay(line)}, ${sayRate(line)}`].filter(Boolean).join('\n')),
    svg('path', { d: pathOf(route), 'stroke-width': thickness, 'marker-end': 'url(#map-arrow)' }),
    label && [
      svg(
        'text',
        { x: label.x, y: label.y - 5, class: `small ${line.rule ? 'rule' : 'key'}` },
        fitted(condition, 'small', label.width - rateWidth(map, line)),
      ),
      svg('text', { x: label.x + label.width, y: label.y - 5, class: 'small end' }, showsRate && sayRate(line)),
    ],
  );
}

/**
 * The elements of the lines and shortcuts are in the order of their arrays in `layout`.
 * @param {MapData} map
 * @param {MapLayout} layout
 * @param {MapFinding[]} findings
 * @param {string} vhost
 */
export function drawMap(map, layout, findings, vhost) {
  const arrow = { viewBox: '0 0 6 6', refX: 6, refY: 3, markerWidth: 6, markerHeight: 6 };
  return [
    svg('marker', { id: 'map-arrow', markerUnits: 'userSpaceOnUse', ...arrow }, svg('path', { d: 'M0 0L6 3L0 6z' })),
    svg(
      'g',
      { 'aria-hidden': 'true' },
      layout.routes.map((route) => drawLine(map, route)),
      layout.shortcuts.map((shortcut) => drawShortcut(map, shortcut)),
    ),
    // The Tab key goes down each column in turn.
    layout.columns
      .flatMap((column) => column.cells)
      .filter((cell) => layout.boxes.includes(cell))
      .map((cell) => drawBox(map, layout.boxes.indexOf(cell), cell, findings, vhost)),
  ];
}
