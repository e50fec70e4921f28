// Who has logged in, and what that user may do.
import { param } from './address.js';
import { readSeveral } from './api.js';

/** @type {{name: string, tags: string[], vhosts: Vhost[]}} */
export const session = { name: '', tags: [], vhosts: [] };

export async function loadSession() {
  const [me, vhosts] = await readSeveral([
    'whoami',
    'vhosts?disable_stats=true&explain=true&columns=name,may_enter,may_declare,default_queue_type',
  ]);
  Object.assign(session, { name: me.name, tags: me.tags, vhosts });
}

/** @param {string} tag */
export const hasTag = (tag) => session.tags.includes(tag) || session.tags.includes('administrator');
/**
 * The chosen one comes first. By default, those whose queues and exchanges the user may see.
 * @param {(vhost: Vhost) => boolean} which
 */
export const vhostNames = (which = (it) => hasTag('administrator') || it.may_enter) =>
  session.vhosts
    .filter(which)
    .map((it) => it.name)
    .sort((a, b) => Number(b === param('in')) - Number(a === param('in')));
/** Where the user may make policies and shovels. */
export const governedVhosts = () =>
  vhostNames((it) => hasTag('administrator') || (hasTag('policymaker') && it.may_enter));
