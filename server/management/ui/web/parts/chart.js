// Charts of the broker's history, drawn by dygraphs.
// They stand out on both backgrounds, and also differ by their dashes. style.css has them for the legend.
import { param } from '../core/address.js';
import { withQuery } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { follow, refreshWith } from '../core/live.js';
import { perSecond, sayCount, sayTime, spellDuration, t } from '../core/words.js';
import { aside, chooser } from './blocks.js';

const COLOURS = ['#3d84d6', '#2a9d6f', '#d9772b'];
const DASHES = [undefined, undefined, [6, 3]];

const library = new Promise((onload) => document.head.append(h('script', { src: 'dygraph.js', onload }))).then(() => {
  // Its legend writes style attributes, which the content policy forbids.
  const { Axes, Grid } = Reflect.get(Dygraph, 'Plugins');
  Reflect.set(Dygraph, 'PLUGINS', [Axes, Grid]);
});
/** @type {Map<HTMLElement, Dygraph>} */
const graphs = new Map();

const range = () => param('range') || '600';
/**
 * @param {string} path
 * @param {string} columns
 */
export const chartPath = (path, columns) => () => withQuery(path, { chart: range(), columns });
/** One for all charts of the page. */
export const rangeChooser = () =>
  chooser(
    'chart.range',
    [60, 600, 3600, 86400].map((s) => [String(s), spellDuration(s * 1000)]),
    range(),
    (value) => refreshWith({ range: value }),
  );

/** @param {Curve[]} curves */
function optionsFor(curves) {
  const { first = 0, step = 0, now = Date.now(), values = [] } = curves.find((it) => it.past)?.past ?? {};
  const file = [
    ...values.map((_, i) => [new Date(first + i * step), ...curves.map((it) => it.past?.values[i] ?? 0)]),
    [new Date(now), ...curves.map((it) => it.now ?? 0)],
  ];
  const [left, right = left] = new Set(curves.map((it) => it.say));
  const axis = (/** @type {Say} */ say) => ({
    axisLabelFormatter: (/** @type {number|Date} */ n) => say(Number(n)),
    axisLabelWidth: 66,
    includeZero: true,
    independentTicks: true,
    pixelsPerLabel: 36,
  });
  /** @type {(curve: Curve, i: number) => [string, object]} */
  const look = (curve, i) => [
    String(i),
    { axis: curve.say === left ? 'y1' : 'y2', fillGraph: !i, strokePattern: DASHES[i] },
  ];
  return {
    file,
    labels: ['time', ...Object.keys(curves)],
    series: Object.fromEntries(curves.map(look)),
    axes: { x: { drawGrid: false, pixelsPerLabel: 90 }, y: axis(left), y2: axis(right) },
    dateWindow: /** @type {[number, number]} */ ([Math.min(first, now - 30_000), now]),
    colors: COLOURS,
    strokeWidth: 2,
    fillAlpha: 0.12,
    gridLineColor: '#8889',
    axisLineColor: '#888',
    axisLabelFontSize: 12,

    interactionModel: {},
  };
}

/**
 * Curves with a second unit get the right axis.
 * @template Body
 * @param {() => string} path
 * @param {(body: Body) => Curve[]} curvesOf
 * @param {Content} controls
 */
export function chart(path, curvesOf, controls = '') {
  const canvas = h('div', { class: 'canvas', 'aria-hidden': 'true' });
  const legend = h('div', { class: 'bar legend' });
  return follow(
    h('figure', {}, h('figcaption', { class: 'bar' }, legend, controls), canvas),
    path,
    async (/** @type {Body} */ body) => {
      const curves = curvesOf(body);
      const options = optionsFor(curves);
      const describe = (row = -1) => {
        const [time, ...values] = options.file.at(row)?.map(Number) ?? [];
        patch(legend, [
          curves.map((it, i) => h('span', {}, t(it.label), ' ', h('b', {}, it.say(values[i])))),
          row >= 0 && aside(sayTime(time)),
        ]);
      };
      describe();
      await library;
      for (const [element, graph] of graphs) if (!element.isConnected && graphs.delete(element)) graph.destroy();
      if (!canvas.isConnected) return;
      if (!graphs.has(canvas)) graphs.set(canvas, new Dygraph(canvas, options.file, options));
      graphs.get(canvas)?.updateOptions({
        ...options,
        highlightCallback: (...[, , , row]) => describe(row),
        unhighlightCallback: () => describe(),
      });
    },
  );
}

/**
 * @param {TextKey} label
 * @param {Details | undefined} details
 * @returns {Curve}
 */
export const rateCurve = (label, details, say = perSecond) => ({
  label,
  say,
  now: details?.rate,
  past: details?.chart,
});

export const FLOW_FIELDS = 'message_stats.publish_details,message_stats.deliver_get_details';

/**
 * @param {Depths} depths
 * @param {Counted} counted
 * @param {TextKey} label of the depth
 * @returns {Curve[]}
 */
export const flowCurves = (depths, { message_stats }, label = 'waiting') => [
  { label, say: sayCount, now: depths.messages_ready, past: depths.messages_ready_details.chart },
  rateCurve('in', message_stats?.publish_details),
  rateCurve('out', message_stats?.deliver_get_details),
];

/**
 * @param {string} path of a queue or a vhost
 * @param {TextKey} [label]
 */
export const flowChart = (path, label) =>
  chart(
    chartPath(path, `messages_ready,messages_ready_details,${FLOW_FIELDS}`),
    (/** @type {Queue} */ it) => flowCurves(it, it, label),
    rangeChooser(),
  );
