// Highlights the paths through the box that has the pointer or the keyboard focus.
import { pathsThrough } from './graph.js';

/**
 * Returns the function to call after each drawing.
 * @param {SVGSVGElement} picture
 */
export function highlightPaths(picture) {
  /** @type {{map: MapData, layout: MapLayout} | undefined} */
  let drawn;
  /** @type {Element | null} */
  let pointedAt = null;

  function update() {
    if (!drawn) return;
    const subject = pointedAt?.closest('[data-box]') ?? picture.querySelector('.box:focus-visible');
    picture.classList.toggle('highlighting', Boolean(subject));
    const start = Number(subject?.getAttribute('data-box') ?? NaN);
    const lines = subject ? pathsThrough(drawn.map, start) : new Set();
    const boxes = new Set([start, ...[...lines].flatMap((it) => [it.from, it.to])]);
    const { routes, shortcuts } = drawn.layout;
    /** @type {(selector: string, isLit: (element: Element, i: number) => boolean) => void} */
    const light = (selector, isLit) =>
      picture.querySelectorAll(selector).forEach((element, i) => element.classList.toggle('lit', isLit(element, i)));
    light('.line', (_, i) => lines.has(routes[i].line));
    light('.shortcut', (_, i) => shortcuts[i].lines.some((it) => lines.has(it)));
    light('.box', (element) => boxes.has(Number(element.getAttribute('data-box'))));
  }

  // The keyboard takes over from a resting pointer, and the pointer from the keyboard as soon as it moves on.
  for (const type of ['pointerover', 'pointerleave', 'focusin', 'focusout'])
    picture.parentElement?.addEventListener(type, ({ target }) => {
      pointedAt = type === 'pointerover' && target instanceof Element ? target : null;
      update();
    });
  return (/** @type {MapData} */ map, /** @type {MapLayout} */ layout) => {
    drawn = { map, layout };
    update();
  };
}
