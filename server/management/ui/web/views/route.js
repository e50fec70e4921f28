import { h } from '../core/dom.js';
import { t } from '../core/words.js';
import { routeTester } from '../messages/route-tester.js';
import { heading } from '../parts/blocks.js';

export default () => [heading(t('route')), h('p', { class: 'faint' }, t('route.about')), routeTester()];
