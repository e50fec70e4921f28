// The field for a rule: a text area with syntax colours, in which the place of an error is marked.
import { fill, h, newId, patch } from '../core/dom.js';
import { t } from '../core/words.js';
import { icon } from '../parts/icons.js';
import { highlightRule, warningLine } from './syntax.js';

/** @param {string} text the first content */
export function ruleField(text) {
  const status = h('div', { id: newId(), class: 'rule-status', 'aria-live': 'polite' });
  const input = h(
    'textarea',
    {
      id: newId(),
      rows: 3,
      required: true,
      spellcheck: 'false',
      autocapitalize: 'off',
      placeholder: t('rule.placeholder'),
      'aria-describedby': status.id,
    },
    text,
  );
  // The text area is transparent, and this copy of its text lies behind it. The copy also sets the height.
  const copy = h('div', { 'aria-hidden': 'true' });
  const paint = (errorAt = -1) => fill(copy, [highlightRule(input.value, errorAt), '\n']);
  input.addEventListener('input', () => paint());
  paint();

  /** @param {string} message */
  function showError(message) {
    input.ariaInvalid = 'true';
    patch(status, h('p', { class: 'error' }, icon('warning'), h('span', {}, message)));
  }

  return {
    input,
    node: h(
      'div',
      { class: 'field textarea' },
      h('div', { class: 'caption' }, h('label', { for: input.id }, t('rule')), h('code', {}, 'x-rule')),
      h('div', { class: 'rule-input' }, copy, input),
      status,
    ),
    get value() {
      return input.value;
    },
    /** @param {string} message */
    fail(message) {
      showError(message);
      input.focus();
    },
    /** @param {RuleCheck | null} check the broker's answer for the present text; null if there is none */
    show(check) {
      input.ariaInvalid = 'false';
      if (!check) return patch(status, h('p', { class: 'faint' }, t('rule.hint')));
      if (check.error) {
        // The broker counts characters, and JavaScript counts UTF-16 units.
        const before = [...input.value].slice(0, check.error.column - 1).join('');
        const lines = before.split('\n');
        const place = { line: lines.length, column: [...lines[lines.length - 1]].length + 1 };
        paint(before.length);
        return showError(t(place.line > 1 ? 'rule.error_in_line' : 'rule.error', { ...check.error, ...place }));
      }
      patch(
        status,
        check.warnings.length
          ? check.warnings.map(warningLine)
          : h('p', { class: 'done' }, icon('check'), h('span', {}, t('rule.valid'))),
      );
    },
    /**
     * Types at the cursor.
     * @param {string} words
     */
    insert(words) {
      const space = /[^\s(]$/.test(input.value.slice(0, input.selectionStart)) ? ' ' : '';
      input.setRangeText(`${space}${words} `, input.selectionStart, input.selectionEnd, 'end');
      input.focus();
      input.dispatchEvent(new Event('input', { bubbles: true }));
    },
  };
}
