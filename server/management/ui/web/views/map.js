// The flow of messages through one vhost, from publishers on the left to consumers on the right.
import { addressOf, goTo, param } from '../core/address.js';
import { at, withQuery } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { follow, live } from '../core/live.js';
import { vhostNames } from '../core/session.js';
import { t } from '../core/words.js';
import { arrange, drawMap } from '../map/drawing.js';
import { highlightPaths } from '../map/highlight.js';
import { legendOf, lineTable } from '../map/legend.js';
import { makeViewport } from '../map/viewport.js';
import { aside, bar, button, chooser, filterInput, folded, heading, linkButton } from '../parts/blocks.js';

const ZOOM_STEP = 1.25;
// A map that is larger than its frame opens at the first of these that it has.
const POINTS_OF_INTEREST = ['.chosen', '.queue.alarm', '.alarm', '.queue.warning', '.warning', '.exchange', '.queue'];

/** @param {string} vhost */
function vhostChooser(vhost) {
  const choices = vhostNames().map((name) => [name, t('map.vhost_choice', { name })]);
  const choose = (/** @type {string} */ name) => goTo(addressOf('map', { vhost: name }));
  return !param('in') && choices.length > 1 && chooser('map.vhost', choices, vhost, choose);
}

export default function () {
  const vhost = param('vhost') || param('in') || vhostNames()[0];
  if (!vhost) return [heading(t('map')), t('none')];
  const path = () =>
    withQuery(at`map/${vhost}`, Object.fromEntries(['q', 'kind', 'first', 'last'].map((name) => [name, param(name)])));
  const view = makeViewport(t('map.label'));
  const highlight = highlightPaths(view.picture);
  const legend = h('ul', { class: 'map-legend', 'aria-label': t('map.legend') });
  const card = h('div', { class: 'map', hidden: true }, view.element, legend);
  /** @type {MapFinding[]} */
  let findings = [];
  /** @type {MapData} */
  let shown = { boxes: [], lines: [] };
  let openedPath = '';

  function draw(map = shown) {
    shown = map;
    card.hidden = !map.boxes.length;
    if (card.hidden || !card.isConnected) return;
    const isNew = openedPath !== path();
    openedPath = path();
    const layout = arrange(map, view.readableWidth());
    patch(view.picture, drawMap(map, layout, findings, vhost));
    patch(legend, legendOf(map));
    highlight(map, layout);
    view.resize(layout, isNew);
    if (isNew) view.centreOn(POINTS_OF_INTEREST.map((it) => view.picture.querySelector(it)).find(Boolean) ?? null);
  }

  // This element has no height, so it reports only changes of the width, and drawing does not change its size.
  const gauge = h('div');
  new ResizeObserver(() => draw()).observe(gauge);
  return [
    heading(
      t('map'),
      bar(
        param('kind') && linkButton(t('map.all'), addressOf('map', { vhost })),
        vhostChooser(vhost),
        filterInput('map.find', 'q', { kind: '', first: '', last: '' }),
        button('−', () => view.zoom(1 / ZOOM_STEP), { 'aria-label': t('map.zoom_out'), title: t('map.zoom_out') }),
        button('+', () => view.zoom(ZOOM_STEP), { 'aria-label': t('map.zoom_in'), title: t('map.zoom_in') }),
        button(t('map.fit'), view.fit),
      ),
    ),
    // The findings come first in the document, so a refresh stores them before it draws.
    follow(gauge, at`attention/${vhost}` + '?page=1&page_size=100', (/** @type {{items: MapFinding[]}} */ page) => {
      findings = page.items;
    }),
    follow(card, path, draw),
    live(path, (/** @type {MapData} */ map) =>
      map.boxes.length
        ? [
            h('p', {}, aside(t('map.help'), ' ', map.boxes.some((it) => it.members > 1) && t('map.groups'))),
            folded('map.table', lineTable(map)),
          ]
        : h('p', { class: 'empty' }, t(param('q') || param('kind') ? 'list.no_match' : 'map.none', { vhost })),
    ),
  ];
}
