// Below this scale the names cannot be read, so a large map begins with a part of it.
import { param } from '../core/address.js';
import { at, withQuery } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { follow, live } from '../core/live.js';
import { vhostNames } from '../core/session.js';
import { t } from '../core/words.js';
import { drawMap, lineTable } from '../map/drawing.js';
import { makeViewport } from '../map/viewport.js';
import { aside, bar, button, filterInput, folded, heading, linkTo, vhostNote } from '../parts/blocks.js';

const READABLE = 0.72;

export default function () {
  const vhost = param('vhost') || vhostNames()[0];
  if (!vhost) return [heading(t('map')), t('none')];
  const path = () =>
    withQuery(at`map/${vhost}`, Object.fromEntries(['q', 'kind', 'first', 'last'].map((name) => [name, param(name)])));
  const view = makeViewport(t('map.help'));
  let fittedFor = '';
  const draw = (/** @type {FlowMap} */ map) => {
    view.element.hidden = !map.boxes.length;
    patch(view.layer, drawMap(map, vhost));
    if (fittedFor === path() || view.element.hidden) return;
    fittedFor = path();
    view.element.style.maxHeight = `${Math.max(320, view.layer.getBBox().height * 1.1 + 40)}px`;
    view.fit(READABLE);
  };
  return [
    heading(t('map'), vhostNote({ vhost })),
    bar(
      filterInput('map.find', 'q', { kind: '', first: '', last: '' }),
      button(t('map.larger'), () => view.zoom(1.3)),
      button(t('map.smaller'), () => view.zoom(1 / 1.3)),
      button(t('map.fit'), () => view.fit()),
      param('kind') && linkTo('map', { vhost }, t('map.all')),
    ),
    follow(view.element, path, draw),
    live(path, (/** @type {FlowMap} */ map) =>
      map.boxes.length
        ? [h('p', {}, aside(t('map.help'), ' ', t('map.bounds'))), folded('map.table', lineTable(map))]
        : h('p', { class: 'empty' }, t(param('q') || param('kind') ? 'list.no_match' : 'map.none')),
    ),
  ];
}
