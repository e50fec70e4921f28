// Assigns the boxes of a map to columns, so that every line leads from left to right.
//
// The even columns hold sources, exchanges, queues and consumers, in that order. The odd columns hold the labels
// of lines. A line has a cell in every column that it crosses, so it never runs under a box or through a label.

const LABELS_MAX = 80;
const OWN_SHORTCUTS_MAX = 4;
const LABEL_HEIGHT = 24;

/**
 * @typedef {object} Sizes
 * @property {(box: Box, lines: number) => [number, number]} box `lines` is the number on the box's busier side
 * @property {(lines: MapLine[]) => [number, number]} shortcut
 * @property {(line: MapLine) => number} label the width, or 0 if the line has no label
 */

/**
 * Finds the lines that cannot lead to the right: those from a queue to an exchange, and those that close a cycle of
 * exchanges. Also returns the exchanges in an order in which each comes after those that feed it.
 * @param {MapData} map
 */
function sortExchanges({ boxes, lines }) {
  const isExchange = (/** @type {number} */ i) => boxes[i].kind === 'exchange';
  const backward = new Set(lines.filter((it) => boxes[it.from].kind === 'queue' && isExchange(it.to)));
  /** @type {number[]} */
  const order = [];
  const seen = new Set();
  const visit = (/** @type {number} */ i) => {
    if (seen.has(i)) return;
    seen.add(i);
    for (const line of lines.filter((it) => it.from === i && isExchange(it.to))) {
      if (seen.has(line.to) && !order.includes(line.to)) backward.add(line);
      else visit(line.to);
    }
    order.unshift(i);
  };
  // A cycle is best cut where it returns to the exchange that the clients publish to.
  const entries = lines.filter((it) => it.way === 'publishes').map((it) => it.to);
  [...entries, ...boxes.keys()].filter(isExchange).forEach(visit);
  return { backward, order };
}

/**
 * @param {MapData} map
 * @param {Sizes} sizes
 * @returns {MapGraph}
 */
export function buildGraph(map, sizes) {
  const { backward, order } = sortExchanges(map);
  const forward = map.lines.filter((it) => !backward.has(it));
  const exchangeColumns = map.boxes.map(() => 2);
  for (const i of order)
    for (const { to } of forward.filter((it) => it.from === i && order.includes(it.to)))
      exchangeColumns[to] = Math.max(exchangeColumns[to], exchangeColumns[i] + 2);
  const queueColumn = Math.max(2, ...exchangeColumns) + 2;

  /** @type {MapCell[]} */
  const cells = [];
  /** @type {(column: number, size: [number, number], margin: number) => MapCell} */
  const addCell = (column, [width, height], margin) =>
    cells[cells.push({ column, width, height, margin, before: [], after: [], x: 0, y: 0 }) - 1];

  const boxes = map.boxes.map((box, i) => {
    const columns = { publisher: 0, exchange: exchangeColumns[i], queue: queueColumn, consumer: queueColumn + 2 };
    const lines = Math.max(forward.filter((it) => it.to === i).length, map.lines.filter((it) => it.from === i).length);
    return addCell(box.kind === 'upstream' ? 0 : columns[box.kind], sizes.box(box, lines), 3);
  });

  /** @type {MapShortcut[]} */
  const shortcuts = [];
  // Each line gets its own shortcut beside its source. If many lines have one target, they share one to save room.
  const shortcutFor = (/** @type {MapLine} */ line) => {
    const column = boxes[line.from].column + 2;
    const alike = [...backward].filter(
      (it) => it.to === line.to && it.way === line.way && boxes[it.from].column + 2 === column,
    );
    const lines = alike.length > OWN_SHORTCUTS_MAX ? alike : [line];
    const known = shortcuts.find((it) => it.lines.includes(line));
    if (known) return known.cell;
    const cell = addCell(column, sizes.shortcut(lines), 3);
    shortcuts.push({ cell, lines });
    return cell;
  };

  const hasLabels = map.lines.filter(sizes.label).length <= LABELS_MAX;
  const routes = map.lines.map((line) => {
    const target = backward.has(line) ? shortcutFor(line) : boxes[line.to];
    const labelWidth = hasLabels ? sizes.label(line) : 0;
    /** @type {MapRoute} */
    const route = { line, cells: [boxes[line.from]] };
    for (let column = boxes[line.from].column + 1; column < target.column; column++) {
      if (labelWidth && column === target.column - 1) route.label = addCell(column, [labelWidth, LABEL_HEIGHT], 0);
      route.cells.push(route.label ?? addCell(column, [0, 0], hasLabels ? 4 : 2));
    }
    route.cells.push(target);
    route.cells.slice(1).forEach((cell, i) => {
      route.cells[i].after.push(cell);
      cell.before.push(route.cells[i]);
    });
    return route;
  });
  return { cells, boxes, shortcuts, routes };
}

/**
 * The lines on which messages reach a box or leave it. A path ends at the first queue on the other side of a
 * dead-letter line, because a shared dead-letter exchange would otherwise connect everything.
 * @param {MapData} map
 * @param {number} start the index of the box
 */
export function pathsThrough({ boxes, lines }, start) {
  /** @type {Set<MapLine>} */
  const found = new Set();
  for (const [near, far] of /** @type {const} */ ([
    ['from', 'to'],
    ['to', 'from'],
  ])) {
    const seen = new Set();
    const walk = (/** @type {number} */ i, hasReturned = false) => {
      if (seen.has(`${i} ${hasReturned}`) || (hasReturned && boxes[i].kind === 'queue')) return;
      seen.add(`${i} ${hasReturned}`);
      for (const line of lines.filter((it) => it[near] === i)) {
        found.add(line);
        walk(line[far], hasReturned || line.way === 'dead_letter' || line.way === 'control');
      }
    };
    walk(start);
  }
  return found;
}
