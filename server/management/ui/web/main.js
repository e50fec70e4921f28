// Logs in, builds the frame, and shows the view that the address names: the default export of views/NAME.js.
import { param, viewName } from './core/address.js';
import { fill, h } from './core/dom.js';
import { focusLink, refresh } from './core/live.js';
import { redirectRabbitmqLink } from './core/rabbitmq-links.js';
import { loadSession, session } from './core/session.js';
import { sayError, t } from './core/words.js';
import { applyTheme, buildFrame } from './frame/frame.js';
import { logIn } from './frame/login.js';
import { currentEntry } from './frame/menu.js';
import { finishSignOn } from './frame/sign-on.js';
import { button, heading, noticeLine } from './parts/blocks.js';

const main = h('main');
let visit = 0;

/** @returns {Promise<Content>} */
async function buildView() {
  try {
    if (!currentEntry()) throw new Error(t('error.no_view'));
    return await (await import(`./views/${viewName()}.js`)).default();
  } catch (error) {
    return [
      heading(
        param('name') || t('product'),
        button(t('again'), () => location.reload()),
      ),
      h('p', { class: 'error' }, sayError(error)),
    ];
  }
}

async function showView() {
  const mine = ++visit;
  redirectRabbitmqLink();
  for (const dialog of document.querySelectorAll('dialog')) if (dialog.className !== 'login') dialog.close();
  const content = await buildView();
  if (mine !== visit) return;
  const sameTitle = main.querySelector('h1')?.textContent;
  main.ariaBusy = 'true';
  fill(main, content);
  updateFrame();
  const title = main.querySelector('h1');
  document.title = `${title?.textContent} · ${t('product')}`;
  // A view can ask to be opened at one of its headings.
  const start = main.querySelector('[data-start]');
  if (start instanceof HTMLElement) {
    start.scrollIntoView();
    start.focus();
  } else if (title?.textContent !== sameTitle) {
    scrollTo(0, 0);
    if (mine > 1) title?.focus({ preventScroll: true });
  } else if (document.activeElement === document.body && !focusLink(location.hash)) title?.focus();
  await refresh();
  if (mine === visit) main.ariaBusy = 'false';
}

document.documentElement.lang = t('number.locale');
applyTheme();
await finishSignOn();
await loadSession().catch(() => logIn().then(loadSession));
const updateFrame = buildFrame(main);
addEventListener('hashchange', showView);
addEventListener('click', ({ target }) => {
  if (target instanceof Element && target.closest('a')) fill(noticeLine, '');
});
addEventListener('loggedout', async () => {
  const before = session.name;
  await logIn().then(loadSession);
  if (session.name === before) return refresh();
  sessionStorage.clear();
  location.reload();
});
await showView();
