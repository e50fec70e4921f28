// Places the boxes in columns, so that messages flow to the right. The same boxes and lines get the same places.

export const BOX = { width: 164, height: 44, column: 296, row: 58 };

/**
 * The longest way to each box. Lines that close a circle do not count, and point backwards.
 * @param {FlowMap} map
 */
function columnsOf({ boxes, lines }) {
  /** @type {number[]} */
  const order = [];
  const seen = new Set();
  const onward = (/** @type {number} */ i) => lines.filter((it) => it.from === i).map((it) => it.to);
  const visit = (/** @type {number} */ i) => {
    if (seen.has(i)) return;
    seen.add(i);
    onward(i).forEach(visit);
    order.unshift(i);
  };
  const roots = [...boxes.keys()].filter((i) => !lines.some((it) => it.to === i));
  [...roots, ...boxes.keys()].forEach(visit);
  const columns = boxes.map((it) => ['publisher', 'exchange', 'queue', 'consumer'].indexOf(it.kind));
  for (const [place, i] of order.entries())
    for (const next of onward(i))
      if (order.indexOf(next) > place) columns[next] = Math.max(columns[next], columns[i] + 1);
  const used = [...new Set(columns)].sort((a, b) => a - b);
  return columns.map((it) => used.indexOf(it));
}

/**
 * @param {FlowMap} map
 * @returns {{x: number, y: number}[]}
 */
export function layOut(map) {
  const columns = columnsOf(map);
  /** @type {number[]} */
  const rows = [];
  for (let column = 0; columns.includes(column); column++) {
    // A box goes beside the first that feeds it, which keeps most lines short and apart.
    const wish = (/** @type {number} */ i) =>
      Math.min(1e6, ...map.lines.filter((it) => it.to === i && columns[it.from] < column).map((it) => rows[it.from]));
    // A line that passes this column keeps a lane free.
    const lanes = new Set(
      map.lines.filter((it) => columns[it.from] < column && columns[it.to] > column).map((it) => rows[it.from]),
    );
    let row = 0;
    for (const i of [...columns.keys()].filter((it) => columns[it] === column).sort((a, b) => wish(a) - wish(b))) {
      if (wish(i) < 1e6) row = Math.max(row, wish(i));
      while (lanes.has(row)) row++;
      rows[i] = row++;
    }
  }
  return columns.map((column, i) => ({ x: column * BOX.column, y: rows[i] * BOX.row }));
}
