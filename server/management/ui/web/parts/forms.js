// Forms, dialogs and questions. A form keeps what was typed until its work has succeeded.
import { request } from '../core/api.js';
import { debounced, fill, h, newId, patch } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { sayError, t } from '../core/words.js';
import { bar, button, tell } from './blocks.js';
import { FieldError } from './fields.js';

/** @param {Field<unknown>[]} fields */
export const fieldGrid = (...fields) =>
  h(
    'div',
    { class: 'fields' },
    fields.map((it) => it.node),
  );

/**
 * Awaits the work; if the broker refuses it for what was typed, the reason stands at that field.
 * @template Result
 * @param {Promise<Result>} work
 * @param {[RegExp, Field<unknown>][]} suspects
 */
export function blaming(work, ...suspects) {
  return work.catch((error) => {
    const field =
      error.status === 400 || error.status === 401
        ? suspects.find(([sign]) => sign.test(error.message))?.[1]
        : undefined;
    throw field && !error.needsLogin ? new FieldError(field, error.message) : error;
  });
}

/**
 * @param {Content} content
 * @param {string} verb
 * @param {(value: string) => Promise<unknown>} work gets the value of the button
 * @param {Content} moreButtons
 */
export function form(content, verb, work, moreButtons = '') {
  const problem = h('p', { class: 'error', role: 'alert' });
  const element = h('form', {}, content, problem, bar(h('button', { class: 'primary' }, verb), moreButtons));
  element.onsubmit = async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = 'true';
    fill(problem, '');
    try {
      await work(event.submitter?.getAttribute('value') ?? '');
    } catch (error) {
      if (!element.isConnected) tell(sayError(error), 'alarm');
      else if (error instanceof FieldError) error.field.fail(error.message);
      else fill(problem, sayError(error));
    }
    element.ariaBusy = null;
  };
  return element;
}

/**
 * @param {string} title
 * @param {Content} content
 */
export function openDialog(title, content) {
  const id = newId();
  const dialog = h('dialog', { 'aria-labelledby': id }, h('h2', { id }, title), content);
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * @param {string} title
 * @param {Content} content
 * @param {string} verb
 * @param {() => Promise<string | undefined>} work says what it has done; without that the form stays
 */
export function formDialog(title, content, verb, work) {
  const submit = async () => {
    const outcome = await work();
    if (outcome === undefined) return;
    dialog.close();
    tell(outcome);
    await refresh();
  };
  const dialog = openDialog(
    title,
    form(
      content,
      verb,
      submit,
      button(t('cancel'), () => dialog.close()),
    ),
  );
  return dialog;
}

/**
 * Enter alone says no.
 * @param {string} question
 * @param {string} verb
 * @param {Content} details
 * @returns {Promise<boolean>}
 */
export function agreed(question, verb, details = '') {
  const dialog = openDialog(question, [
    details,
    bar(
      button(verb, () => dialog.close('yes'), { class: 'primary' }),
      button(t('cancel'), () => dialog.close(), { autofocus: true }),
    ),
  ]);
  dialog.className = 'question';
  return new Promise((resolve) => dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes')));
}

/**
 * A button that asks, with figures of that moment, and then deletes.
 * @param {TextKey} label
 * @param {string} path
 * @param {() => string | Promise<string>} question
 * @param {() => unknown} afterwards
 */
export function deleteButton(label, path, question, afterwards = () => refresh()) {
  const action = async () => {
    if (!(await agreed(await question(), t(label)))) return;
    await request('DELETE', path);
    tell(t('deleted'));
    await afterwards();
  };
  return button(t(label), action, { class: 'danger' });
}

/**
 * Shows what a form would do while it is filled in.
 * @param {HTMLElement} around
 * @param {HTMLElement} output
 * @param {() => Content | Promise<Content>} render
 */
export function previewWhileTyping(around, output, render) {
  const show = debounced(async (isLatest) => {
    const content = await Promise.resolve()
      .then(render)
      .catch((error) => !(error instanceof FieldError) && h('p', { class: 'error' }, sayError(error)));
    if (isLatest()) patch(output, content);
  });
  around.addEventListener('input', show);
  show();
}
