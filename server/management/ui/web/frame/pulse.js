// When the page refreshes, and how old its figures are.
import { h, patch } from '../core/dom.js';
import { freshness, refresh } from '../core/live.js';
import { t } from '../core/words.js';
import { button, chooser, withIcon } from '../parts/blocks.js';

export function startPulse() {
  let seconds = Number(localStorage.getItem('leveret.refresh')) || 5;
  let paused = false;
  const age = h('small', { class: 'age' });
  const trouble = h('div', { role: 'alert' });
  const pause = button(
    '',
    () => {
      paused = !paused;
      tick();
    },
    { class: 'quiet' },
  );
  const show = () => {
    const time = t('unit.s', { n: Math.round((Date.now() - freshness.at) / 1000) });
    const stale = paused || freshness.problem;
    age.className = `age ${stale ? 'warning' : 'done'}`;
    patch(age, freshness.at > 0 && h('span', {}, t(stale ? 'pulse.old' : 'pulse.live', { time })));
    patch(pause, paused ? withIcon('play', t('pulse.resume')) : withIcon('pause', t('pulse.pause')));
    patch(
      trouble,
      freshness.problem && h('p', { class: 'note alarm' }, t('pulse.problem', { problem: freshness.problem })),
    );
  };
  const tick = () => {
    if (document.hidden || document.querySelector('dialog.login')) return;
    if (!paused && !freshness.busy && Date.now() - freshness.askedAt > seconds * 1000 - 500) refresh();
    show();
  };
  setInterval(tick, 1000);
  document.addEventListener('visibilitychange', tick);
  addEventListener('refreshed', show);
  show();
  const interval = chooser(
    'pulse.interval',
    [2, 5, 10, 30].map((n) => [String(n), t('pulse.every', { n })]),
    String(seconds),
    (value) => {
      seconds = Number(value);
      localStorage.setItem('leveret.refresh', value);
    },
  );
  return { age, pause, interval, trouble };
}
