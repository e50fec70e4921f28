// Changes of the configuration file that are not in force, and the link to the panel that applies them.
import { addressOf } from '../core/address.js';
import { h } from '../core/dom.js';
import { hasTag } from '../core/session.js';
import { t } from '../core/words.js';
import { bar, linkButton, section } from './blocks.js';

/** Only an administrator can open the panel, so other users get no link. */
export const configurationFileLink = () =>
  hasTag('administrator') && linkButton(t('file.open'), addressOf('definitions', { section: 'file' }));

/** @param {HeldChange[]} changes */
export const heldChangeList = (changes) =>
  h(
    'ul',
    { class: 'held-changes' },
    changes.map((it) => h('li', {}, it.text)),
  );

/** @param {Resource} object a queue or an exchange, read with explain=true */
export const notInForce = ({ held = [] }) =>
  held.length > 0 &&
  section(
    'file.not_in_force',
    h('div', { class: 'note warning' }, heldChangeList(held), bar(configurationFileLink())),
  );
