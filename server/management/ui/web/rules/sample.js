// The sample message of the rule editor. It is typed, or copied from a queue without consuming anything.
import { at, isLargeInteger, request } from '../core/api.js';
import { h, patch } from '../core/dom.js';
import { sayBytes, sayError, t } from '../core/words.js';
import { deathsOf } from '../messages/message.js';
import { button, folded } from '../parts/blocks.js';
import { makeField, selectField, textField } from '../parts/fields.js';
import { fieldGrid } from '../parts/forms.js';
import { jsonField, nameField } from '../parts/value-fields.js';
import { quotedName } from './syntax.js';

// The sample is sent again after each keystroke, so it must not be huge.
const BODY_BYTES_MAX = 256_000;
const NAMES_MAX = 16;

/**
 * Lists the paths to the plain values in a JSON value, as a rule writes them.
 * @param {string} path
 * @param {unknown} value
 * @returns {string[]}
 */
function pathsIn(path, value, depth = 0) {
  if (value === null || typeof value !== 'object' || isLargeInteger(value) || depth > 4) return [path];
  if (Array.isArray(value)) return pathsIn(`${path}[*]`, value[0], depth + 1);
  return Object.entries(value)
    .slice(0, NAMES_MAX)
    .flatMap(([name, member]) => pathsIn(`${path}${path && '.'}${quotedName(name)}`, member, depth + 1));
}

/** @param {() => unknown} parse */
function objectOrEmpty(parse) {
  try {
    const value = parse();
    return value && typeof value === 'object' ? value : {};
  } catch {
    return {};
  }
}

/**
 * @param {string} vhost
 * @param {SampleTexts} kept has the first content of the fields, and gets every change
 */
export function samplePanel(vhost, kept) {
  const queue = nameField(
    'sample.queue',
    () => 'queue',
    () => vhost,
    { value: kept.queue },
  );
  const fields = {
    key: textField('sample.key', { value: kept.key, maxlength: 255 }),
    headers: jsonField('headers', kept.headers),
    body: makeField('route.body', h('textarea', { rows: 6, spellcheck: 'false' }, kept.body), String),
    encoding: selectField('route.encoding', [['', t('route.text')], 'base64'], kept.encoding),
    properties: jsonField('route.properties', kept.properties),
    exchange: textField('sample.exchange', { value: kept.exchange, maxlength: 255 }, t('sample.exchange_hint')),
  };
  fields.headers.input.setAttribute('placeholder', '"region": "eu"');
  fields.body.input.setAttribute('placeholder', '{"total": 250, "currency": "USD"}');
  const origin = h('small', { 'aria-live': 'polite' }, t('sample.harmless'));
  const load = button(t('sample.load'), () => copyNext().catch((error) => queue.fail(sayError(error))));
  /** @type {number | undefined} the position of the message that the button copies next */
  let position;

  /**
   * @param {string} name
   * @returns {Promise<Look>}
   */
  const peek = (name) =>
    request('POST', at`queues/${vhost}/${name}/peek`, { count: 1, position, truncate: BODY_BYTES_MAX });

  async function copyNext() {
    const name = await queue.existing();
    if (!name) throw new Error(t('sample.which_queue'));
    const { messages, more } = await peek(name);
    const [message] = messages;
    position = more && message ? Number(message.position) + 1 : undefined;
    patch(load, t(position === undefined ? 'sample.load' : 'sample.next'));
    if (!message) throw new Error(t('sample.no_message', { name }));
    const { headers = {}, ...properties } = message.properties;
    /** @param {Table} table */
    const asText = (table) => JSON.stringify(table).replace(/^{}$/, '');
    const texts = {
      key: message.routing_key,
      headers: asText(headers),
      body: message.payload,
      encoding: message.payload_encoding === 'base64' ? 'base64' : '',
      properties: asText(properties),
      // A dead letter names the dead-letter exchange, and not the one that its publisher used.
      exchange: deathsOf(message).length ? '' : message.exchange,
    };
    for (const [field, { input }] of Object.entries(fields)) {
      input.value = Reflect.get(texts, field);
      input.dispatchEvent(new Event('input', { bubbles: true }));
    }
    const isCut = message.payload_bytes > BODY_BYTES_MAX;
    origin.className = isCut ? 'error' : '';
    const place = { n: Number(message.position) + 1, name, size: sayBytes(BODY_BYTES_MAX) };
    patch(origin, t(isCut ? 'sample.cut' : 'sample.copied', place));
  }

  queue.input.addEventListener('input', () => {
    position = undefined;
    patch(load, t('sample.load'));
  });
  const node = h(
    'section',
    { class: 'sample' },
    h('h3', {}, t('sample')),
    h('div', { class: 'sample-source' }, queue.node, load, origin),
    fieldGrid(fields.body, fields.headers, fields.key),
    folded('more', fieldGrid(fields.exchange, fields.encoding, fields.properties)),
  );
  node.addEventListener('input', () => {
    // The error of a failed copy is outdated once there is another sample.
    if (queue.input.ariaInvalid === 'true') queue.input.dispatchEvent(new Event('input'));
    for (const [name, { input }] of Object.entries({ queue, ...fields })) Reflect.set(kept, name, input.value);
  });
  // Enter in one of these fields must not save the rule.
  node.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' || !(event.target instanceof HTMLInputElement)) return;
    event.preventDefault();
    if (event.target === queue.input) load.click();
  });

  return {
    node,
    /** Returns the message for the API, or undefined while all fields are empty. Throws FieldError. */
    message: () =>
      Object.values(fields).some(({ input }) => input.value)
        ? {
            exchange: fields.exchange.value || undefined,
            routing_key: fields.key.value,
            headers: fields.headers.value,
            payload: fields.body.value,
            payload_encoding: fields.encoding.value || 'string',
            properties: fields.properties.value,
          }
        : undefined,
    /** The names by which a rule can refer to the values of the sample. */
    names: () =>
      [
        ...pathsIn(
          'body',
          objectOrEmpty(() => JSON.parse(fields.body.value)),
        ),
        ...pathsIn(
          '',
          objectOrEmpty(() => fields.headers.value),
        ),
      ].slice(0, NAMES_MAX),
  };
}
