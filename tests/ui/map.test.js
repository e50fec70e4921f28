// The map, judged by the geometry of what the browser has drawn.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startDemo } from './demo.js';
import { importFromUi, pageTest } from './rig.js';

// Runs in the browser. All positions are in the window's pixels.
function measure() {
  const frame = document.querySelector('.map-viewport');
  const all = (selector) => [...frame.querySelectorAll(selector)];
  const rectOf = (element) => element.getBoundingClientRect().toJSON();
  const matrix = frame.firstChild.getScreenCTM();
  return {
    frame: rectOf(frame),
    card: rectOf(frame.parentElement),
    scrolls: frame.scrollWidth > frame.clientWidth || frame.scrollHeight > frame.clientHeight,
    boxes: all('rect').map(rectOf),
    texts: all('text:not(:empty)').map((text) => ({
      text: text.textContent,
      size: parseFloat(getComputedStyle(text).fontSize) * matrix.a,
      ...rectOf(text),
    })),
    lines: all('.line path').map((path) => ({
      name: path.previousSibling.textContent,
      points: Array.from({ length: Math.floor(path.getTotalLength() / 4) + 1 }, (_, i) => {
        const { x, y } = path.getPointAtLength(i * 4).matrixTransform(matrix);
        return { x, y };
      }),
    })),
  };
}

const pairsOf = (items) => items.flatMap((a, i) => items.slice(0, i).map((b) => [a, b]));
const overlap = (a, b) =>
  Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
  Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 2;
const isInside = ({ x, y }, box) => x > box.left + 1 && x < box.right - 1 && y > box.top && y < box.bottom;
const litNames = (page) => page.locator('.highlighting .box.lit > text:first-of-type').allTextContents();

pageTest('the map of the demo shop is readable, and highlights paths', async (it) => {
  const { page } = it;
  const stopDemo = await startDemo(it);
  await it.visit('map', { in: 'demo' });
  assert.equal(await page.locator('.map-viewport .box.queue').count(), 21);
  const { card, scrolls, boxes, texts, lines } = await page.evaluate(measure);
  assert.ok(!scrolls && card.bottom <= 900 && card.right <= 1440, JSON.stringify(card));
  for (const { text, size } of texts) assert.ok(size >= 11, `${text}: ${size} px`);
  for (const [a, b] of [...pairsOf(texts), ...pairsOf(boxes)]) assert.ok(!overlap(a, b), `${a.text} covers ${b.text}`);
  assert.ok(lines.length > 40);
  for (const { name, points } of lines) {
    const backwards = points.some((point, i) => i > 0 && point.x <= points[i - 1].x);
    assert.ok(!backwards, `${name} runs backwards`);
    assert.ok(!points.some((point) => boxes.some((box) => isInside(point, box))), `${name} runs under a box`);
  }
  // Lines that cross are close to each other for a few points, and lines that merge for many.
  for (const [a, b] of pairsOf(lines)) {
    const close = a.points.filter((p) => b.points.some((q) => Math.abs(p.x - q.x) < 2 && Math.abs(p.y - q.y) < 2));
    assert.ok(close.length <= 5, `${a.name} merges with ${b.name}`);
  }
  // With a wide system font, the longest rule loses its end.
  assert.match(
    (await page.locator('.line .rule').allTextContents()).sort().join(';'),
    /^'vip' IN body.tags;NOT body.express;body.country NOT[^;]*;body.express;body.total > 500$/,
  );
  assert.match(await page.getByRole('list', { name: 'Legend' }).innerText(), /Exchange.*Dead letters/s);

  await page.getByRole('link', { name: /^sms\.send: queue, 25 ready/ }).hover();
  assert.deepEqual(await litNames(page), ['notifier', 'notifications', 'sms.send']);
  await page.getByRole('link', { name: /^mailer/ }).focus();
  await page.keyboard.press('Shift+Tab');
  await page.keyboard.press('Tab');
  assert.deepEqual(await litNames(page), ['notifier', 'notifications', 'email.send', 'mailer']);
  await page.getByRole('link', { name: /^payments\.retry/ }).hover();
  assert.ok((await litNames(page)).includes('payments.capture'), 'a path continues through a dead-letter exchange');

  for (const width of [1280, 1360]) {
    await page.setViewportSize({ width, height: 900 });
    await it.visit('map', { in: 'demo' });
    const laptop = await page.evaluate(measure);
    assert.ok(!laptop.scrolls && laptop.texts.every(({ size }) => size >= 9.5), `${width} px`);
  }

  await page.setViewportSize({ width: 390, height: 800 });
  await it.visit('map', { in: 'demo' });
  const phone = await page.evaluate(measure);
  assert.ok(phone.scrolls && phone.texts.every(({ size }) => size >= 11));
  const problems = await page.locator('.map-viewport .box:is(.alarm, .warning)').all();
  const corners = await Promise.all(problems.map((box) => box.boundingBox()));
  assert.ok(
    corners.some((corner) => isInside(corner, phone.frame)),
    'the map opens at a problem',
  );
  await it.press('Fit');
  assert.ok(!(await page.evaluate(measure)).scrolls);
  await stopDemo();
});

pageTest('the table of the map lists the keys of a line', async (it) => {
  await it.api('PUT', 'queues/%2F/orders');
  for (let n = 0; n < 22; n++) await it.api('POST', 'bindings/%2F/e/amq.topic/q/orders', { routing_key: `key.${n}` });
  await it.visit('map');
  await it.page.getByText('Show the map as a table').click();
  await it.sees('and 2 more');
  assert.equal(new Set((await it.page.locator('main table').innerText()).match(/key\.\d+/g)).size, 20);
});

pageTest('the map is grouped only when it has more than 60 boxes', async (it) => {
  const queues = Array.from({ length: 60 }, (_, n) => ({ vhost: '/', name: `${n % 2 ? 'mail' : 'orders'}.${n}` }));
  await it.api('POST', 'definitions', { queues });
  await it.visit('map');
  assert.equal(await it.page.locator('.map-viewport .box').count(), 60);
  await it.api('PUT', 'queues/%2F/orders.60');
  await it.visit('map');
  assert.ok((await it.page.locator('.map-viewport .box').count()) <= 16);
  await it.sees('A stack of boxes is a group.');
});

// Any exchange may be bound to any other, so these maps are full of cycles.
function randomMap(below) {
  const boxes = ['publisher', 'exchange', 'queue', 'consumer'].flatMap((kind) =>
    Array.from({ length: below(8) }, () => ({ kind })),
  );
  const ways = {
    'publisher exchange': 'publishes',
    'exchange exchange': 'binding',
    'exchange queue': 'binding',
    'queue exchange': 'dead_letter',
    'queue consumer': 'consumes',
  };
  const sparseness = 1 + below(6);
  const lines = boxes.flatMap((a, from) =>
    boxes.map((b, to) => ({ from, to, way: ways[`${a.kind} ${b.kind}`] })).filter((it) => it.way && !below(sparseness)),
  );
  return { boxes, lines };
}

test('in random maps, all lines lead to the right and nothing overlaps', async () => {
  const { buildGraph } = await importFromUi('map/graph.js');
  const { layOut, pathOf } = await importFromUi('map/layout.js');
  let seed = 1;
  const below = (limit) => (seed = (seed * 48271) % 2147483647) % limit;
  const sizes = { box: () => [90, 26 + below(30)], shortcut: () => [70, 20], label: () => below(2) * 80 };
  for (let round = 0; round < 50; round++) {
    const map = randomMap(below);
    const { columns, routes, boxes, shortcuts, width, height } = layOut(buildGraph(map, sizes));
    for (const { cells } of columns) {
      let bottom = 0;
      for (const cell of cells) {
        assert.ok(cell.y - cell.height / 2 >= bottom && cell.x + cell.width <= width, `round ${round}`);
        bottom = cell.y + cell.height / 2;
      }
      assert.ok(bottom <= height, `round ${round}`);
    }
    assert.equal(routes.length, map.lines.length);
    for (const route of routes) {
      const { line, cells } = route;
      const target = shortcuts.find((it) => it.lines.includes(line))?.cell ?? boxes[line.to];
      assert.ok(cells[0] === boxes[line.from] && cells.at(-1) === target, `round ${round}`);
      const xs = [...pathOf(route).matchAll(/([\d.]+) [\d.]+/g)].map((match) => Number(match[1]));
      assert.ok(xs.length >= 8 && xs.every((x, i) => i === 0 || x >= xs[i - 1]), `round ${round}`);
    }
  }
});
