// Asks where a message would go, and publishes it on request.
import { addressOf, noteInAddress, param } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { debounced, fill, h } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { vhostNames } from '../core/session.js';
import { sayTime, t } from '../core/words.js';
import { wayOf } from './way.js';
import { aside, exchangeName, folded, panel, section } from '../parts/blocks.js';
import { makeField, selectField, textField } from '../parts/fields.js';
import { blaming, fieldGrid, form } from '../parts/forms.js';
import { jsonField, nameField } from '../parts/value-fields.js';

const HISTORY = 'leveret.published';
// Longer values do not go into the address, or into the history.
const KEPT_LENGTH = 4000;

/** @returns {{time: number, params: Record<string, string>}[]} */
const published = () => JSON.parse(sessionStorage.getItem(HISTORY) ?? '[]');

const historyList = () =>
  published().length > 0 &&
  section(
    'route.history',
    h(
      'ul',
      { class: 'rows' },
      published().map(({ time, params }) =>
        h(
          'li',
          { class: 'bar' },
          h(
            'a',
            { href: addressOf('route', params) },
            [exchangeName(params.exchange), params.key, params.body.slice(0, 60)].filter(Boolean).join(' · '),
          ),
          aside(sayTime(time)),
        ),
      ),
    ),
  );

/** @param {{vhost?: string, exchange?: string, key?: string}} fixed what the view around it has decided */
export function routeTester(fixed = {}) {
  const vhost = selectField('vhost', vhostNames(), fixed.vhost ?? param('vhost'));
  const exchange = nameField(
    'exchange',
    () => 'exchange',
    () => vhost.value,
    { value: fixed.exchange ?? param('exchange'), placeholder: exchangeName('') },
  );
  const key = textField('key', { value: fixed.key ?? param('key'), maxlength: 255 });
  const headers = jsonField('headers', param('headers'));
  const body = makeField('route.body', h('textarea', { rows: 4, spellcheck: 'false' }, param('body')), String);
  const encoding = selectField('route.encoding', [['', t('route.text')], 'base64'], param('encoding'));
  const mode = selectField(
    'route.mode',
    [
      ['', t('route.persistent')],
      ['1', t('route.transient')],
    ],
    param('mode'),
  );
  const properties = jsonField('route.properties', param('properties'));
  const [output, past] = [h('div', { 'aria-live': 'polite' }), h('div', {}, historyList())];
  const publishButton = h('button', { value: 'publish', hidden: true }, t('route.publish'));
  const exchangePath = () => at`exchanges/${vhost.value}/${exchange.value || 'amq.default'}`;

  /** @param {string} pressed */
  async function run(pressed) {
    fill(output, '');
    const params = Object.fromEntries(
      Object.entries({ vhost, exchange, key, headers, body, encoding, mode, properties }).map(([name, { input }]) => [
        name,
        input.value.length > KEPT_LENGTH ? '' : input.value,
      ]),
    );
    noteInAddress(params);
    const message = {
      vhost: vhost.value,
      exchange: await exchange.existing(),
      routing_key: key.value,
      headers: headers.value,
      payload: body.value,
      payload_encoding: encoding.value || 'string',
      properties: { delivery_mode: Number(mode.value || 2), ...properties.value },
    };
    /** @type {Route} */
    const route = await blaming(
      request('POST', 'route', message),
      [/base64/, body],
      [/CC/, headers],
      [/routing_key/, key],
      [/./, properties],
    );
    if (pressed !== 'publish') return fill(output, wayOf(route, message));
    const { routed } = await request('POST', `${exchangePath()}/publish`, message);
    fill(output, wayOf(route, message, routed));
    sessionStorage.setItem(HISTORY, JSON.stringify([{ time: Date.now(), params }, ...published()].slice(0, 10)));
    fill(past, historyList());
    await refresh();
  }

  const offerPublishing = debounced(async (isLatest) => {
    const found = await read(`${exchangePath()}?explain=true&columns=may_write,internal`).catch(() => null);
    if (isLatest()) publishButton.hidden = !found?.may_write || found.internal;
  });
  for (const { input } of [vhost, exchange]) input.addEventListener('input', offerPublishing);
  offerPublishing();
  const element = form(
    [
      fieldGrid(...(fixed.vhost ? [] : [vhost, exchange]), ...(fixed.key ? [] : [key]), headers, body),
      folded('more', fieldGrid(encoding, mode, properties)),
    ],
    t('route.ask'),
    run,
    publishButton,
  );
  if (param('exchange') || param('key')) setTimeout(() => element.isConnected && element.requestSubmit());
  return [h('div', { class: 'halves' }, panel(element), output), past];
}
