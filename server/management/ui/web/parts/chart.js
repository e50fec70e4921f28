// Charts of the broker's history, drawn by dygraphs.
import { param } from '../core/address.js';
import { withQuery } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { follow, refreshWith } from '../core/live.js';
import { perSecond, sayCount, sayTime, spellDuration, t } from '../core/words.js';
import { timeAxis, valueAxis } from '../findings/axes.js';
import { aside, chooser } from './blocks.js';

// They stand out on both backgrounds. findings/style.css has them for the legend.
const COLOURS = { blue: '#3d84d6', green: '#2a9d6f', orange: '#d9872b', violet: '#9a70e0', red: '#e0505a' };
const COLOUR_ORDER = /** @type {CurveColour[]} */ (Object.keys(COLOURS));
// The third curve often covers the second, as acks follow deliveries.
const DASHES = [undefined, undefined, [5, 4]];
const SHORTEST_MS = 30_000;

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

/** @type {(curve: Curve, i: number) => CurveColour} */
const colourOf = (curve, i) => curve.colour ?? COLOUR_ORDER[i];

/**
 * One row for each time: the time in ms since 1970, and then a value for each curve.
 * @param {Curve[]} curves
 */
function rowsOf(curves) {
  const history = curves.find((it) => it.past)?.past;
  const now = history?.now ?? Date.now();
  // The API has no history for an object that has never counted a message, so its curves are flat.
  const times = history?.values.map((_, i) => history.first + i * history.step) ?? [now - 60_000];
  /** @type {(curve: Curve, time: number) => number} */
  const valueAt = ({ past }, time) => past?.values[Math.round((time - past.first) / past.step)] ?? 0;
  return [
    ...times.map((time) => [time, ...curves.map((it) => valueAt(it, time))]),
    [now, ...curves.map((it) => it.now ?? 0)],
  ];
}

/**
 * @param {Curve[]} curves
 * @param {number[][]} rows
 */
function optionsFor(curves, rows) {
  const [left, right] = new Set(curves.map((it) => it.say));
  /** @type {(say: Say) => number} */
  const highest = (say) => Math.max(...rows.flatMap(([, ...values]) => values.filter((_, i) => curves[i].say === say)));
  /** @param {{v: number, label: string}[]} ticks */
  const axis = (ticks) => ({
    ticker: () => ticks,
    // The margin keeps the top label and a line at the highest tick inside the canvas.
    valueRange: [0, Math.max(...ticks.map((it) => it.v)) * 1.06],
    axisLabelWidth: 8 + 7 * Math.max(...ticks.map((it) => it.label.length)),
    independentTicks: true,
  });
  const leftTicks = valueAxis(highest(left), left);
  const now = rows[rows.length - 1][0];
  /** @type {(curve: Curve, i: number) => [string, object]} */
  const look = (curve, i) => [
    String(i),
    { axis: curve.say === left ? 'y1' : 'y2', fillGraph: !i, strokePattern: DASHES[i] },
  ];
  return {
    file: rows,
    labels: ['time', ...Object.keys(curves)],
    series: Object.fromEntries(curves.map(look)),
    axes: {
      x: { drawGrid: false, ticker: timeAxis },
      y: axis(leftTicks),
      // Both axes have the same number of ticks, so that they share the grid.
      y2: axis(right ? valueAxis(highest(right), right, [leftTicks.length - 1]) : leftTicks),
    },
    dateWindow: [Math.min(rows[0][0], now - SHORTEST_MS), now],
    colors: curves.map((it, i) => COLOURS[colourOf(it, i)]),
    strokeWidth: 1.6,
    fillAlpha: 0.12,
    gridLineColor: '#8a94a3',
    axisLineColor: '#8a94a355',
    axisLabelFontSize: 11,
    xAxisHeight: 24,
    interactionModel: {},
  };
}

/**
 * Curves with a second unit get the right axis.
 * @template Body
 * @param {() => string} path
 * @param {(body: Body) => Curve[]} curvesOf
 * @param {Content} controls
 * @param {Content} title
 */
export function chart(path, curvesOf, controls = '', title = '') {
  const canvas = h('div', { class: 'plot', 'aria-hidden': 'true' });
  const legend = h('div', { class: 'curves' });
  const caption = Boolean(title || controls) && h('figcaption', {}, h('span', {}, title), controls);
  return follow(h('figure', { class: 'chart' }, caption, canvas, legend), path, async (/** @type {Body} */ body) => {
    const curves = curvesOf(body);
    const rows = rowsOf(curves);
    const describe = (row = -1) => {
      const [time, ...values] = rows.at(row) ?? [];
      patch(legend, [
        curves.map((it, i) =>
          h('span', { class: colourOf(it, i) }, t(it.label), ' ', h('b', {}, it.say(values[i]))),
        ),
        row >= 0 && aside(sayTime(time)),
      ]);
    };
    describe();
    await library;
    for (const [element, graph] of graphs) if (!element.isConnected && graphs.delete(element)) graph.destroy();
    if (!canvas.isConnected) return;
    /** @type {object} */
    const options = {
      ...optionsFor(curves, rows),
      highlightCallback: (/** @type {number[]} */ ...[, , , row]) => describe(row),
      unhighlightCallback: () => describe(),
    };
    if (graphs.has(canvas)) graphs.get(canvas)?.updateOptions(options);
    else graphs.set(canvas, new Dygraph(canvas, rows, options));
  });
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

/** @type {(label: TextKey, now: number, details: Details) => Curve} */
export const depthCurve = (label, now, details) => ({ label, say: sayCount, now, past: details.chart });

/**
 * @param {TextKey} title
 * @param {TextKey} [hint]
 */
export const chartTitle = (title, hint) => [h('b', {}, t(title)), hint && aside(t(hint))];

export const FLOW_FIELDS = 'message_stats.publish_details,message_stats.deliver_get_details';

/**
 * The messages that enter and leave queues. A publish that reaches three queues counts three times in each curve.
 * @param {Details | undefined} enqueued
 * @param {Counted} counted
 */
export const trafficCurves = (enqueued, { message_stats: stats }) => [
  rateCurve('chart.enqueued', enqueued),
  rateCurve('chart.delivered', stats?.deliver_get_details),
  rateCurve('acked', stats?.ack_details),
];

/**
 * Two charts: the depth, and the rates.
 * @param {string} path of a queue or a vhost
 * @param {TextKey} [label] of the depth; "messages" for a stream
 */
export function flowChart(path, label = 'waiting') {
  const depths = 'messages_ready,messages_ready_details,messages_unacknowledged,messages_unacknowledged_details';
  const source = chartPath(path, `${depths},${FLOW_FIELDS},message_stats.ack_details,flow,drops`);
  const isStream = label === 'messages';
  /** @type {(it: Depths & Partial<FlowTotals>) => Curve[]} */
  const depthCurves = (it) => [
    it.flow
      ? depthCurve(label, it.flow.backlog, it.flow.backlog_details)
      : depthCurve(label, it.messages_ready, it.messages_ready_details),
    ...(isStream ? [] : [depthCurve('unacked', it.messages_unacknowledged, it.messages_unacknowledged_details)]),
  ];
  /** @type {(it: Partial<FlowTotals>) => Curve[]} */
  const rateCurves = (it) => [
    ...trafficCurves(it.flow?.enqueued_details ?? it.message_stats?.publish_details, it),
    ...(it.drops?.discarded ? [redCurve('chart.discarded', it.drops.discarded_details)] : []),
  ];
  return h(
    'div',
    { class: 'charts' },
    chart(source, depthCurves, '', chartTitle(isStream ? 'chart.retained' : 'chart.backlog')),
    chart(source, rateCurves, rangeChooser(), chartTitle('chart.traffic')),
  );
}

/** @type {(label: TextKey, details: Details | undefined) => Curve} */
export const redCurve = (label, details) => ({ ...rateCurve(label, details), colour: 'red' });

/**
 * Two charts: where the messages of an exchange come from, and what it does with them.
 * @param {string} path of the exchange
 */
export function exchangeChart(path) {
  const source = chartPath(path, 'message_stats');
  /** @type {(it: Counted) => Curve[]} */
  const incoming = ({ message_stats: stats }) => [
    rateCurve('chart.published', stats?.publish_in_details),
    rateCurve('chart.from_exchanges', stats?.from_exchanges_details),
    rateCurve('chart.dead_letters', stats?.dead_letters_in_details),
  ];
  /** @type {(it: Counted) => Curve[]} */
  const outgoing = ({ message_stats: stats }) => [
    { ...rateCurve('chart.routed', stats?.routed_details), colour: 'green' },
    { ...rateCurve('chart.unmatched', stats?.unmatched_details), colour: 'orange' },
  ];
  return h(
    'div',
    { class: 'charts' },
    chart(source, incoming, '', chartTitle('chart.incoming')),
    chart(source, outgoing, '', chartTitle('chart.routing')),
  );
}
