// The fields of forms. Each reads its own value, and shows its own error.
import { h, newId, patch } from '../core/dom.js';
import { sayError, t } from '../core/words.js';

export class FieldError extends Error {
  /**
   * @param {Field<unknown>} field
   * @param {string} message
   */
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/**
 * @template Value
 * @param {TextKey} label
 * @param {Field<Value>['input']} input
 * @param {(text: string) => Value} parse throws what is wrong
 * @param {(value: Value) => string} echo what stands below the field
 * @returns {Field<Value>}
 */
export function makeField(label, input, parse, echo = () => '') {
  const below = h('small', { id: newId(), 'aria-live': 'polite' });
  input.id = newId();
  input.setAttribute('aria-describedby', below.id);
  const say = (/** @type {string} */ text, wrong = false) => {
    patch(below, text);
    below.className = wrong ? 'error' : '';
    input.ariaInvalid = String(wrong);
  };
  const review = () => {
    try {
      say(echo(parse(input.value)));
    } catch (error) {
      say(sayError(error), true);
    }
  };
  input.addEventListener('input', review);
  review();
  const caption = h('div', { class: 'caption' }, h('label', { for: input.id }, t(label)));
  return {
    input,
    node: h('div', { class: `field ${input.type}` }, caption, input, below),
    get value() {
      try {
        return parse(input.value);
      } catch (error) {
        throw new FieldError(this, sayError(error));
      }
    },
    fail(message) {
      say(message, true);
      input.closest('details')?.setAttribute('open', '');
      input.focus();
    },
  };
}

/** @param {Attributes} attributes */
export const lineInput = (attributes) =>
  h('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes });

/**
 * @param {TextKey} label
 * @param {Attributes} attributes
 */
export const textField = (label, attributes = {}, hint = '') =>
  makeField(label, lineInput(attributes), String, () => hint);

/**
 * @param {TextKey} label
 * @param {(string | string[])[]} options each a value, or a value and its text
 */
export function selectField(label, options, chosen = '') {
  const all = options.map((one) => (typeof one === 'string' ? [one, one] : one));
  return makeField(
    label,
    h(
      'select',
      {},
      all.map(([value, text]) => h('option', { value, selected: value === chosen }, text)),
    ),
    String,
  );
}

/** @param {TextKey} label */
export function checkField(label, checked = false, hint = '') {
  const input = h('input', { type: 'checkbox', checked });
  return makeField(
    label,
    input,
    () => input.checked,
    () => hint,
  );
}

/**
 * Shows the name that the setting has in the API and in the configuration file, beside the field's label.
 * @template {Field<unknown>} AnyField
 * @param {string} key
 * @param {AnyField} field
 */
export function withKey(key, field) {
  field.node.querySelector('.caption code')?.remove();
  field.node.querySelector('.caption')?.append(h('code', {}, key));
  return field;
}
