// Orders the cells of each column so that few lines cross, and gives them positions. The tallest column is packed
// without gaps, and the others stay within its height. The same graph always gets the same layout.

const PADDING = 12;
const SWEEPS = 6;
// A small graph is ordered several times, from different starts. This many cells are ordered in total.
const ORDERING_BUDGET = 3000;
const PORT_DISTANCE = 6;

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
/** @param {MapCell} cell */
const roomOf = (cell) => cell.height + 2 * cell.margin;
/** @param {MapCell[]} cells */
const meanY = (cells) => sum(cells.map((it) => it.y)) / cells.length;

/**
 * While the columns are being ordered, y is a cell's position in its column, from 0 to 1.
 * @param {MapCell[]} column
 */
const renumber = (column) => column.forEach((cell, i) => (cell.y = (i + 0.5) / column.length));

/** @param {MapCell[]} column */
function crossingsAfter(column) {
  const ends = column.flatMap((cell) => cell.after.map((it) => it.y).sort((a, b) => a - b));
  let crossings = 0;
  for (let i = 0; i < ends.length; i++) for (let j = 0; j < i; j++) if (ends[j] > ends[i]) crossings++;
  return crossings;
}

/**
 * The barycentre heuristic: sorts each column by the mean position of its neighbours, from the left and from the
 * right in turn, and returns the best order that it has seen.
 * @param {MapCell[][]} columns
 */
function reduceCrossings(columns) {
  columns.forEach(renumber);
  let best = { crossings: Infinity, columns };
  for (let sweep = 0; sweep < SWEEPS && best.crossings > 0; sweep++) {
    const side = sweep % 2 ? 'after' : 'before';
    for (const column of sweep % 2 ? [...columns].reverse() : columns) {
      // Cells without a neighbour on this side keep their places.
      const movable = column.filter((it) => it[side].length).sort((a, b) => meanY(a[side]) - meanY(b[side]));
      column.forEach((cell, i) => cell[side].length && (column[i] = movable.shift() ?? cell));
      renumber(column);
    }
    const crossings = sum(columns.map(crossingsAfter));
    if (crossings < best.crossings) best = { crossings, columns: columns.map((it) => [...it]) };
  }
  return best;
}

/**
 * Lists the cells of each column in the order of a depth-first walk, which keeps connected cells together.
 * @param {MapCell[]} cells
 * @param {MapCell} start
 * @param {number} count of columns
 */
function walkFrom(cells, start, count) {
  /** @type {Set<MapCell>} */
  const seen = new Set();
  const open = [start, ...cells].reverse();
  for (let cell; (cell = open.pop()); ) {
    if (!seen.has(cell)) open.push(...[...cell.before, ...cell.after].reverse());
    seen.add(cell);
  }
  return Array.from({ length: count }, (_, i) => [...seen].filter((it) => it.column === i));
}

/**
 * Returns the cells of each column from top to bottom. Those without any line come last.
 * @param {MapGraph} graph
 */
function orderColumns({ cells, boxes }) {
  const count = Math.max(-1, ...cells.map((it) => it.column)) + 1;
  const isConnected = (/** @type {MapCell} */ cell) => cell.before.length + cell.after.length > 0;
  const connected = cells.filter(isConnected);
  let best = { crossings: Infinity, columns: Array.from({ length: count }, () => /** @type {MapCell[]} */ ([])) };
  for (const start of boxes.filter(isConnected).slice(0, Math.ceil(ORDERING_BUDGET / cells.length))) {
    const attempt = reduceCrossings(walkFrom(connected, start, count));
    if (attempt.crossings < best.crossings) best = attempt;
    if (best.crossings === 0) break;
  }
  return best.columns.map((column, i) => [...column, ...cells.filter((it) => it.column === i && !isConnected(it))]);
}

/**
 * Puts each cell as near to its neighbours on one side as the order allows. Cells that compete for a place form a
 * block, which is centred on their wishes.
 * @param {MapCell[]} column
 * @param {'before' | 'after'} side
 * @param {number} height of the map
 */
function align(column, side, height) {
  // A block's shift is its distance from where it would be if the column were packed at the top.
  /** @type {{cells: MapCell[], shifts: number[]}[]} */
  const blocks = [];
  const shiftOf = (/** @type {{shifts: number[]}} */ { shifts }) => sum(shifts) / shifts.length;
  let used = 0;
  for (const cell of column) {
    cell.y = used + roomOf(cell) / 2;
    used += roomOf(cell);
    const block = { cells: [cell], shifts: cell[side].length ? [meanY(cell[side]) - cell.y] : [] };
    // The shift of a block without wishes is NaN, so it always joins its neighbour.
    while (blocks.length && !(shiftOf(blocks[blocks.length - 1]) <= shiftOf(block))) {
      const [above] = blocks.splice(-1);
      block.cells.push(...above.cells);
      block.shifts.push(...above.shifts);
    }
    blocks.push(block);
  }
  for (const block of blocks) {
    const shift = Math.round(Math.min(Math.max(shiftOf(block) || 0, 0), height - used));
    for (const cell of block.cells) cell.y += shift;
  }
}

/**
 * Steep lines need a wider gap to stay apart.
 * @param {MapCell[]} column
 */
function gapAfter(column) {
  const rise = Math.max(0, ...column.flatMap((cell) => cell.after.map((it) => Math.abs(it.y - cell.y))));
  return Math.round(Math.min(12 + rise * 0.35, 40 + rise * 0.08));
}

/**
 * @param {MapGraph} graph
 * @returns {MapLayout}
 */
export function layOut(graph) {
  const ordered = orderColumns(graph);
  const heights = ordered.map((column) => sum(column.map(roomOf)));
  const height = Math.max(0, ...heights);
  const tallest = heights.indexOf(height);
  for (const column of ordered.slice(tallest)) align(column, 'before', height);
  for (const column of ordered.slice(0, tallest).reverse()) align(column, 'after', height);

  let left = PADDING;
  let right = 0;
  const columns = ordered.map((cells) => {
    const width = Math.max(0, ...cells.map((it) => it.width));
    const column = { cells, left, right: (right = left + width) };
    for (const cell of cells) Object.assign(cell, { x: left, width });
    if (cells.length) left = right + gapAfter(cells);
    return column;
  });
  for (const cell of graph.cells) cell.y += PADDING;
  return { ...graph, columns, width: right + PADDING, height: height + 2 * PADDING };
}

/**
 * Each line has its own point on the side of a box, so that no two lines merge.
 * @param {MapCell} cell
 * @param {MapCell[]} neighbours all on that side
 * @param {MapCell} neighbour
 */
function portOf(cell, neighbours, neighbour) {
  const place = neighbours.filter((it) => it.y < neighbour.y).length;
  const distance = Math.min(PORT_DISTANCE, Math.max(cell.height - 8, 0) / neighbours.length);
  return Math.round((cell.y + (place - (neighbours.length - 1) / 2) * distance) * 10) / 10;
}

/**
 * The SVG path of a line. It is straight within a column, and bends between two columns.
 * @param {MapRoute} route
 */
export function pathOf({ cells }) {
  const steps = cells.slice(1).map((to, i) => {
    const from = cells[i];
    const [x1, y1, y2] = [from.x + from.width, portOf(from, from.after, to), portOf(to, to.before, from)];
    const middle = (x1 + to.x) / 2;
    return `${i ? 'L' : 'M'}${x1} ${y1}C${middle} ${y1} ${middle} ${y2} ${to.x} ${y2}`;
  });
  return steps.join('');
}

/**
 * The height that a box needs for the lines on one side.
 * @param {number} lines
 */
export const heightForPorts = (lines) => Math.min(lines, 16) * PORT_DISTANCE + 8;
