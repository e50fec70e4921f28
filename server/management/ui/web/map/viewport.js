// A picture that is moved by dragging or with the arrow keys, and zoomed by wheel or buttons.
import { h, svg } from '../core/dom.js';

/** @param {string} label */
export function makeViewport(label) {
  const layer = svg('g');
  const arrow = svg(
    'marker',
    {
      id: 'arrow',
      viewBox: '0 0 8 8',
      refX: 8,
      refY: 4,
      markerWidth: 9,
      markerHeight: 9,
      markerUnits: 'userSpaceOnUse',
      orient: 'auto',
    },
    svg('path', { d: 'M0 0L8 4L0 8z' }),
  );
  const element = h(
    'div',
    { class: 'map', tabindex: 0, role: 'group', 'aria-label': label },
    svg('svg', {}, arrow, layer),
  );
  let [x, y, scale] = [0, 0, 1];
  const shift = (dx = 0, dy = 0) =>
    layer.setAttribute('transform', `translate(${(x += dx)} ${(y += dy)}) scale(${scale})`);

  const zoom = (
    /** @type {number} */ factor,
    aroundX = element.clientWidth / 2,
    aroundY = element.clientHeight / 2,
  ) => {
    const change = Math.min(Math.max(scale * factor, 0.1), 3) / scale;
    scale *= change;
    shift((x - aroundX) * (change - 1), (y - aroundY) * (change - 1));
  };

  const fit = (smallest = 0.1) => {
    const all = layer.getBBox();
    scale = Math.max(
      smallest,
      Math.min(1.1, (element.clientWidth - 32) / all.width, (element.clientHeight - 32) / all.height),
    );
    [x, y] = [Math.max(16, (element.clientWidth - all.width * scale) / 2), 16];
    shift(-all.x * scale, -all.y * scale);
  };

  let pointer = { clientX: 0, clientY: 0 };
  element.ondragstart = () => false;
  element.onpointerdown = (event) => (pointer = event);
  element.onpointermove = (event) => {
    const [dx, dy] = [event.clientX - pointer.clientX, event.clientY - pointer.clientY];
    if (!event.buttons || !event.isPrimary || Math.hypot(dx, dy) < 4) return;
    // With the capture, letting go is no click on a box.
    element.setPointerCapture(event.pointerId);
    shift(dx, dy);
    pointer = event;
  };
  element.onwheel = (event) => {
    event.preventDefault();
    const { left, top } = element.getBoundingClientRect();
    zoom(Math.exp(-event.deltaY / 500), event.clientX - left, event.clientY - top);
  };
  element.onkeydown = (event) => {
    const way = { ArrowLeft: [60, 0], ArrowRight: [-60, 0], ArrowUp: [0, 60], ArrowDown: [0, -60] }[event.key];
    if (!way || event.altKey) return;
    event.preventDefault();
    shift(...way);
  };
  element.addEventListener('focusin', () => {
    const [box, frame] = [
      layer.querySelector(':focus-visible')?.getBoundingClientRect(),
      element.getBoundingClientRect(),
    ];
    if (box)
      shift(
        Math.max(frame.left - box.left, Math.min(0, frame.right - box.right)),
        Math.max(frame.top - box.top, Math.min(0, frame.bottom - box.bottom)),
      );
  });
  return { element, layer, zoom, fit };
}
