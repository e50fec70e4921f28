// What stands around every view: menu, search, vhost, alarms.
import { addressOf, goTo, param, viewName } from '../core/address.js';
import { fill, h, patch } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag, session } from '../core/session.js';
import { t } from '../core/words.js';
import { logOut } from './login.js';
import { startPulse } from './pulse.js';
import { openSearch } from './search.js';
import { aside, bar, button, chooser, noticeLine } from '../parts/blocks.js';

/**
 * The views of each entry, its own first, and the tag that it needs.
 * @type {[TextKey, string[], string?][]}
 */
export const MENU = [
  ['now', ['now']],
  ['queues', ['queues', 'queue']],
  ['route', ['route']],
  ['map', ['map']],
  ['exchanges', ['exchanges', 'exchange']],
  ['clients', ['clients', 'client', 'channel']],
  ['policies', ['policies']],
  ['shovels', ['shovels'], 'monitoring'],
  ['users', ['users', 'user'], 'administrator'],
  ['vhosts', ['vhosts', 'vhost']],
  ['definitions', ['definitions'], 'administrator'],
  ['node', ['node'], 'monitoring'],
];

export function applyTheme(theme = localStorage.getItem('leveret.theme') ?? '') {
  document.documentElement.style.colorScheme = theme;
  localStorage.setItem('leveret.theme', theme);
  return theme;
}

/**
 * Returns what brings it in line with the address.
 * @param {HTMLElement} main
 */
export function buildFrame(main) {
  const pulse = startPulse();
  const [links, vhosts, alarms] = [h('div', { class: 'links' }), h('span'), h('div', { role: 'alert' })];
  const alarmLines = live('alarms', (/** @type {Finding[]} */ all) =>
    all.map((it) => h('p', { class: 'note alarm' }, it.text)),
  );
  const theme = chooser(
    'theme',
    [
      ['', t('theme.system')],
      ['light', t('theme.light')],
      ['dark', t('theme.dark')],
    ],
    applyTheme(),
    applyTheme,
  );
  const opener = button(
    t('menu'),
    () => {
      opener.ariaExpanded = String(opener.ariaExpanded !== 'true');
    },
    { class: 'opener' },
  );
  fill(document.body, [
    h(
      'nav',
      { class: 'menu', 'aria-label': t('menu') },
      button(t('skip'), () => main.querySelector('h1')?.focus(), { class: 'skip' }),
      h('b', {}, h('img', { src: 'icon.svg', alt: '' }), t('product')),
      opener,
      links,
      h(
        'div',
        { class: 'own' },
        pulse.interval,
        theme,
        aside(t('logged_in', { name: session.name })),
        button(t('logout'), logOut),
      ),
    ),
    h(
      'div',
      { class: 'work' },
      h(
        'header',
        {},
        bar(
          button(t('search'), openSearch, { class: 'search', 'aria-keyshortcuts': '/' }),
          vhosts,
          pulse.age,
          pulse.pause,
        ),
        pulse.trouble,
        alarms,
      ),
      main,
      noticeLine,
    ),
  ]);
  document.onkeydown = (event) => {
    if (event.key !== '/' || document.querySelector('dialog, :is(input, textarea, select):focus')) return;
    event.preventDefault();
    openSearch();
  };
  const showLinks = () =>
    patch(
      links,
      MENU.map(
        ([title, views, tag]) =>
          (!tag || hasTag(tag)) &&
          h('a', { href: addressOf(views[0]), 'aria-current': views.includes(viewName()) && 'page' }, t(title)),
      ),
    );
  addEventListener('refreshed', showLinks);
  return () => {
    showLinks();
    opener.ariaExpanded = 'false';
    const open = session.vhosts.filter((it) => hasTag('administrator') || it.may_enter);
    const choices = [['', t('vhosts.all')], ...open.map(({ name }) => [name, name])];
    if (!vhosts.contains(document.activeElement))
      fill(
        vhosts,
        chooser('vhosts.shown', choices, param('in'), (name) =>
          goTo(addressOf(MENU.find(([, views]) => views.includes(viewName()))?.[1][0] ?? 'now', { in: name })),
        ),
      );
    // Now has them at the top of its own list.
    fill(alarms, viewName() !== 'now' && alarmLines);
  };
}
