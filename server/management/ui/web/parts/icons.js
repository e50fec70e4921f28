// The icons. Each is one outline on a grid of 24 by 24, and takes the colour and size of the surrounding text.
import { svg } from '../core/dom.js';

/** @type {(x: number, y: number, radius: number) => string} */
const circle = (x, y, radius) =>
  `M${x - radius} ${y}a${radius} ${radius} 0 1 0 ${2 * radius} 0a${radius} ${radius} 0 1 0 ${-2 * radius} 0`;

const OUTLINES = {
  overview: 'M3.5 4h7v9h-7zM14 4h6.5v5H14zM14 12.5h6.5V20H14zM3.5 16.5h7V20h-7z',
  map: `${circle(5, 12, 2.5)}${circle(19, 5, 2.5)}${circle(19, 19, 2.5)}M7.5 12H12M16.5 5H12v14h4.5`,
  queue: 'M2.5 6.5h19v11h-19zM9 10v4M13 10v4M17 10v4',
  exchange: 'M12 2.5l9.5 9.5-9.5 9.5L2.5 12zM8.5 12h7M13 9.5l2.5 2.5-2.5 2.5',
  route: `${circle(5.5, 18.5, 2.5)}M8 18.5h7a3.25 3.25 0 0 0 0-6.5H9a3.25 3.25 0 0 1 0-6.5h11M17 2.5l3 3-3 3`,
  client: 'M9 3v4.5M15 3v4.5M6 7.5h12V11a6 6 0 0 1-12 0zM12 17v4',
  device: `${circle(12, 17.5, 1.5)}M7.5 13a6.4 6.4 0 0 1 9 0M3.5 9a12 12 0 0 1 17 0`,
  policy: `M3.5 7h9M17.5 7h3M3.5 17h3M11.5 17h9${circle(15, 7, 2.5)}${circle(9, 17, 2.5)}`,
  shovel: 'M3 8h17M16.5 4.5L20 8l-3.5 3.5M21 16H4M7.5 12.5L4 16l3.5 3.5',
  federation: `${circle(12, 12, 9)}M3 12h18M12 3c-5 5-5 13 0 18M12 3c5 5 5 13 0 18`,
  user: `${circle(12, 8, 4)}M4.5 20.5a7.5 6 0 0 1 15 0`,
  vhost: 'M12 3l8.5 4.5v9L12 21l-8.5-4.5v-9zM3.5 7.5L12 12l8.5-4.5M12 12v9',
  definitions: 'M5.5 3H14l4.5 4.5V21h-13zM13.5 3v5h5M9 12.5h6M9 16.5h6',
  node: 'M3.5 4h17v6.5h-17zM3.5 13.5h17V20h-17zM7 7.25h1M7 16.75h1',
  manual: 'M12 6.5C10 4.7 6.5 4.5 3 5v13.5c3.5-.5 7-.3 9 1.5 2-1.8 5.5-2 9-1.5V5c-3.5-.5-7-.3-9 1.5V20',
  search: `${circle(10.5, 10.5, 6.5)}M15.5 15.5l5 5`,
  menu: 'M4 6.5h16M4 12h16M4 17.5h16',
  add: 'M12 5v14M5 12h14',
  pause: 'M8.5 5.5v13M15.5 5.5v13',
  play: 'M7.5 5l11 7-11 7z',
  warning: 'M12 3.5L21.5 20h-19zM12 10v4.5M12 17.2v.1',
  check: 'M4.5 12.5l5 5 10-11',
};

/** @typedef {keyof typeof OUTLINES} IconName */

/**
 * Screen readers skip an icon, so put a text beside it.
 * @param {IconName} name
 */
export const icon = (name) =>
  svg('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: OUTLINES[name] }));
