// Chooses the ticks of a chart's axes, so that no two labels are equal or overlap.

const TIME_STEPS_S = [10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200];
const PIXELS_PER_TIME = 70;
// Half the width of a time label. A tick nearer to an edge would be cut off, or touch a label of a value axis.
const EDGE_PIXELS = 28;
const INTERVALS = [3, 4];

/**
 * An axis from 0 to at least `highest`, in steps of 1, 2 or 5 times a power of ten.
 * @param {number} highest
 * @param {Say} say
 * @param {number[]} choices how many intervals the axis may have
 */
export function valueAxis(highest, say, choices = INTERVALS) {
  // An idle chart shows whole numbers, and so does one that counts messages.
  const isWhole = Number.isInteger(highest);
  for (let power = isWhole ? 0 : -1; power < 20; power++) {
    for (const step of [1, 2, 5].map((it) => it * 10 ** power)) {
      const intervals = choices.find((it) => it * step >= highest);
      if (!intervals) continue;
      const ticks = Array.from({ length: intervals + 1 }, (_, i) => ({ v: i * step, label: say(i * step) }));
      if (new Set(ticks.map((it) => it.label)).size === ticks.length) return ticks;
    }
  }
  return [0, highest].map((v) => ({ v, label: say(v) }));
}

/**
 * Ticks at round local times.
 * @param {number} from ms since 1970
 * @param {number} to
 * @param {number} pixels the width of the axis
 */
export function timeAxis(from, to, pixels) {
  const msPerPixel = (to - from) / pixels;
  const step = 1000 * (TIME_STEPS_S.find((s) => s * 1000 >= PIXELS_PER_TIME * msPerPixel) ?? 86400);
  const zone = new Date(to).getTimezoneOffset() * 60_000;
  const edge = EDGE_PIXELS * msPerPixel;
  const ticks = [];
  for (let v = Math.ceil((from + edge - zone) / step) * step + zone; v <= to - edge; v += step)
    ticks.push({ v, label: new Date(v).toTimeString().slice(0, step < 60_000 ? 8 : 5) });
  return ticks;
}
