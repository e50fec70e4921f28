// What stands around every view: menu, search, vhost, alarms.
import { addressOf, goTo, param, viewName } from '../core/address.js';
import { fill, h, patch } from '../core/dom.js';
import { live } from '../core/live.js';
import { hasTag, session } from '../core/session.js';
import { t } from '../core/words.js';
import { logOut } from './login.js';
import { currentEntry, manualAddress, menuLinks } from './menu.js';
import { startPulse } from './pulse.js';
import { openSearch } from './search.js';
import { aside, bar, button, chooser, noticeLine, withIcon } from '../parts/blocks.js';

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
  const help = h('a', { class: 'button quiet' }, withIcon('manual', t('help')));
  const opener = button(
    withIcon('menu', t('menu')),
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
          button(withIcon('search', t('search')), openSearch, { class: 'search', 'aria-keyshortcuts': '/' }),
          vhosts,
          pulse.age,
          pulse.pause,
          help,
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
  const showLinks = () => patch(links, menuLinks());
  addEventListener('refreshed', showLinks);
  return () => {
    showLinks();
    help.href = manualAddress();
    opener.ariaExpanded = 'false';
    const open = session.vhosts.filter((it) => hasTag('administrator') || it.may_enter);
    const choices = [['', t('vhosts.all')], ...open.map(({ name }) => [name, name])];
    if (!vhosts.contains(document.activeElement))
      fill(
        vhosts,
        chooser('vhosts.shown', choices, param('in'), (name) =>
          goTo(addressOf(currentEntry()?.views[0] ?? 'now', { in: name })),
        ),
      );
    // The overview has the alarms at the top of its own list.
    fill(alarms, viewName() !== 'now' && alarmLines);
  };
}
