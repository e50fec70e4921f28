// Headings, links, buttons and lists of facts.
import { addressOf, noteInAddress, param, viewName } from '../core/address.js';
import { debounced, fill, h } from '../core/dom.js';
import { refresh } from '../core/live.js';
import { session } from '../core/session.js';
import { sayError, sayValue, shortened, t } from '../core/words.js';
import { icon } from './icons.js';

const NAME_SHOWN = 64;

export const noticeLine = h('div', { role: 'status', class: 'notices' });

/**
 * Says what has happened, until it is dismissed or the next thing happens.
 * @param {string} text
 */
export function tell(text, kind = 'done') {
  fill(
    noticeLine,
    h(
      'p',
      { class: `note ${kind}` },
      h('span', {}, text),
      h('button', { onclick: () => fill(noticeLine, '') }, t('dismiss')),
    ),
  );
}

/**
 * @param {Content} label
 * @param {() => unknown} action what it throws is told
 * @param {Attributes} attributes
 */
export function button(label, action, attributes = {}) {
  const onclick = async () => {
    try {
      await action();
    } catch (error) {
      tell(sayError(error), 'alarm');
    }
  };
  return h('button', { type: 'button', onclick, ...attributes }, label);
}

/**
 * The label of a button or link, with an icon in front.
 * @param {import('./icons.js').IconName} name
 * @param {string} text
 */
export const withIcon = (name, text) => [icon(name), h('span', {}, text)];
/**
 * The main action of a list.
 * @param {TextKey} label
 * @param {() => unknown} action
 */
export const addButton = (label, action) => button(withIcon('add', t(label)), action, { class: 'primary' });
/**
 * A link that looks like a button.
 * @param {Content} label
 * @param {string} href
 */
export const linkButton = (label, href) => h('a', { class: 'button', href }, label);

/** @param {Content[]} children */
export const panel = (...children) => h('div', { class: 'panel' }, children);
/**
 * A group of badges. As the first action of heading(), it is placed next to the title.
 * @param {Content[]} children
 */
export const badges = (...children) => h('span', { class: 'badges' }, children);
/** @param {Content[]} children */
export const nowrap = (...children) => h('span', { class: 'nowrap' }, children);
/** @param {Content[]} children */
export const bar = (...children) => h('div', { class: 'bar' }, children);
/** @param {Content[]} children */
export const aside = (...children) => h('small', {}, children);
/**
 * @param {string} title
 * @param {Content[]} actions
 */
export const heading = (title, ...actions) =>
  h('div', { class: 'bar heading' }, h('h1', { tabindex: -1 }, title), actions);
/**
 * @param {TextKey} title
 * @param {Content[]} children
 */
export const section = (title, ...children) => h('section', {}, h('h2', {}, t(title)), children);
/**
 * @param {TextKey} title
 * @param {Content[]} children
 */
export const folded = (title, ...children) => h('details', {}, h('summary', {}, t(title)), children);
/**
 * @param {string} text
 * @param {string} severity
 * @param {string} [title] the tooltip
 */
export const badge = (text, severity = 'none', title = undefined) =>
  h('span', { class: `badge ${severity}`, title }, shortened(text, NAME_SHOWN));
/** @param {string} name */
export const exchangeName = (name) => name || t('exchange.default');
/**
 * @param {string} view
 * @param {{vhost?: string, name?: string}} object
 * @param {string} label
 */
export const linkTo = (view, { vhost, name = '' }, label = exchangeName(name)) =>
  h(
    'a',
    { href: addressOf(view, { vhost, name }), title: label.length > NAME_SHOWN && label },
    shortened(label, NAME_SHOWN),
  );
/**
 * Nothing, unless several vhosts are shown.
 * @param {{vhost: string}} object
 */
export const vhostNote = ({ vhost }) =>
  vhost && !param('in') && session.vhosts.length > 1 && aside(t('in_vhost', { vhost }));
/** @param {Declared} object */
export const fileNote = ({ declared_in }) => declared_in && aside(t('declared_in', { file: declared_in }));

/**
 * Those without a value are left out.
 * @param {[string, Content][]} entries
 */
export const pairs = (entries, look = 'facts') =>
  h(
    'dl',
    { class: look },
    entries
      .filter(([, value]) => value || value === 0)
      .map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))),
  );
/** @param {[TextKey, Content][]} entries */
export const facts = (entries, look = 'facts') =>
  pairs(
    entries.map(([key, value]) => [t(key), value]),
    look,
  );
/** @param {Table} values */
export const valueList = (values) => pairs(Object.entries(values).map(([key, value]) => [key, sayValue(value)]));

/**
 * The first is shown unless the address names another.
 * @param {([string, TextKey, () => Content] | false)[]} offered
 */
export function tabs(offered) {
  const all = offered.filter((one) => one !== false);
  const shown = all.find(([tab]) => tab === param('tab')) ?? all[0];
  const links = all.map(([tab, title]) =>
    h(
      'a',
      {
        href: addressOf(viewName(), { vhost: param('vhost'), name: param('name'), tab }),
        'aria-current': tab === shown[0] && 'true',
      },
      t(title),
    ),
  );
  return [h('nav', { class: 'tabs', 'aria-label': t('tabs') }, links), shown[2]()];
}

/**
 * A choice that acts at once.
 * @param {TextKey} label
 * @param {string[][]} options value and text
 * @param {string} chosen
 * @param {(value: string) => unknown} choose
 */
export function chooser(label, options, chosen, choose) {
  const select = h(
    'select',
    { 'aria-label': t(label) },
    options.map(([value, text]) => h('option', { value, selected: value === chosen }, text)),
  );
  select.onchange = () => choose(select.value);
  return select;
}

/**
 * Text that filters what is shown, under this name in the address.
 * @param {TextKey} label
 * @param {string} name
 * @param {Params} resets
 */
export function filterInput(label, name, resets = {}) {
  const input = h('input', {
    type: 'search',
    value: param(name),
    'aria-label': t(label),
    placeholder: t(label),
    maxlength: 255,
  });
  const soon = debounced(() => refresh());
  input.oninput = () => {
    noteInAddress({ ...resets, [name]: input.value });
    soon();
  };
  return input;
}

/**
 * @param {string} name
 * @param {BlobPart} content
 */
export function saveFile(name, content) {
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
