// A scrolling frame around the picture. The browser scrolls it by touch, wheel and keyboard; a mouse can also drag it.
import { h, svg } from '../core/dom.js';
import { SMALL_TEXT, SQUEEZE_MAX } from './labels.js';

/** At a smaller scale, some text would be below 11 pixels. */
const READABLE = 11.05 / SMALL_TEXT;
const SCALE_MIN = 0.1;
const SCALE_MAX = 2.5;
const FITTED_SCALE_MAX = 1.1;

/** @param {string} label for screen readers */
export function makeViewport(label) {
  const picture = svg('svg', { width: 0, height: 0 });
  const element = h('div', { class: 'map-viewport', tabindex: 0, role: 'group', 'aria-label': label }, picture);
  let size = { width: 1, height: 1 };
  let scale = 1;
  // Once the user has zoomed, a change of the map or the window keeps the scale.
  let isZoomed = false;

  /** @param {number} wanted */
  function setScale(wanted) {
    scale = Math.min(Math.max(wanted, SCALE_MIN), SCALE_MAX);
    picture.setAttribute('viewBox', `0 0 ${size.width} ${size.height}`);
    picture.setAttribute('width', String(size.width * scale));
    picture.setAttribute('height', String(size.height * scale));
  }

  function fittingScale() {
    const height = parseFloat(getComputedStyle(element).maxHeight);
    return Math.min(FITTED_SCALE_MAX, (element.offsetWidth - 1) / size.width, (height - 1) / size.height);
  }

  /**
   * Keeps the point at x and y of the frame where it is.
   * @param {number} factor
   */
  function zoom(factor, x = element.clientWidth / 2, y = element.clientHeight / 2) {
    const [before, left, top] = [scale, element.scrollLeft, element.scrollTop];
    isZoomed = true;
    setScale(scale * factor);
    element.scrollTo(((left + x) * scale) / before - x, ((top + y) * scale) / before - y);
  }

  let pointer = { clientX: 0, clientY: 0 };
  element.ondragstart = () => false;
  element.onpointerdown = (event) => (pointer = event);
  element.onpointermove = (event) => {
    const [dx, dy] = [event.clientX - pointer.clientX, event.clientY - pointer.clientY];
    if (event.pointerType !== 'mouse' || event.buttons !== 1 || Math.hypot(dx, dy) < 4) return;
    // With the capture, releasing the button is not a click on a box.
    element.setPointerCapture(event.pointerId);
    element.scrollBy(-dx, -dy);
    pointer = event;
  };
  // A pinch on a touchpad also arrives as a wheel event with the control key.
  element.onwheel = (event) => {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    const { left, top } = element.getBoundingClientRect();
    zoom(Math.exp(-event.deltaY / 300), event.clientX - left, event.clientY - top);
  };

  return {
    element,
    picture,
    zoom,
    /** The widest layout that fits the frame with readable text. */
    readableWidth: () => (element.offsetWidth - 1) / READABLE,
    /** Shows the complete map, however small its text gets. */
    fit: () => zoom(fittingScale() / scale),
    /**
     * @param {{width: number, height: number}} layout
     * @param {boolean} resetsZoom
     */
    resize(layout, resetsZoom) {
      size = layout;
      isZoomed &&= !resetsZoom;
      const byWidth = (element.clientWidth - 1) / size.width;
      const least = byWidth * SQUEEZE_MAX >= READABLE ? Math.min(byWidth, READABLE) : READABLE;
      setScale(isZoomed ? scale : Math.max(least, fittingScale()));
    },
    /** @param {Element | null} target null for the top left corner */
    centreOn(target) {
      if (!target) return element.scrollTo(0, 0);
      const [box, frame] = [target.getBoundingClientRect(), element.getBoundingClientRect()];
      element.scrollBy(
        box.x + box.width / 2 - frame.x - frame.width / 2,
        box.y + box.height / 2 - frame.y - frame.height / 2,
      );
    },
  };
}
