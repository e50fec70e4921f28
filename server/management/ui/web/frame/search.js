// The search over queues, exchanges, clients and users.
import { addressOf, goTo, inChosenVhost } from '../core/address.js';
import { read, withQuery } from '../core/api.js';
import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { badge, button, linkTo, vhostNote } from '../parts/blocks.js';
import { textField } from '../parts/fields.js';
import { form, openDialog, previewWhileTyping } from '../parts/forms.js';

export function openSearch() {
  const text = textField('search.field', { maxlength: 255 });
  const output = h('div', { 'aria-live': 'polite' });
  /** @returns {Promise<Hits>} */
  const search = () => read(withQuery(inChosenVhost('search'), { q: text.value }));
  const openFirst = async () => {
    const [first] = (await search()).items;
    if (first) goTo(addressOf(first.kind, { vhost: first.vhost, name: first.name }));
  };
  const dialog = openDialog(
    t('search'),
    form(
      [text.node, output],
      t('search.first'),
      openFirst,
      button(t('cancel'), () => dialog.close()),
    ),
  );
  previewWhileTyping(dialog, output, async () => {
    if (!text.value) return '';
    const { items, guessed } = await search();
    return [
      guessed && h('p', {}, t(items.length ? 'search.guessed' : 'list.no_match')),
      h(
        'ul',
        { class: 'rows', onclick: () => dialog.close() },
        items.map((it) => h('li', { class: 'bar' }, badge(t(it.kind)), linkTo(it.kind, it, it.label), vhostNote(it))),
      ),
    ];
  });
  dialog.onkeydown = (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const stops = [text.input, ...output.querySelectorAll('a')];
    stops[stops.findIndex((it) => it === document.activeElement) + step]?.focus();
  };
}
