// Federation links with their status, and the upstreams that they connect to.
import { inChosenVhost } from '../core/address.js';
import { at, read, request } from '../core/api.js';
import { refresh } from '../core/live.js';
import { governedVhosts } from '../core/session.js';
import { perSecond, t } from '../core/words.js';
import { addButton, aside, badge, bar, button, fileNote, heading, linkTo, tabs, vhostNote } from '../parts/blocks.js';
import { selectField, textField, withKey } from '../parts/fields.js';
import { blaming, deleteButton, fieldGrid, formDialog } from '../parts/forms.js';
import { numberColumn, pagedList, textColumn } from '../parts/table.js';
import { durationField, jsonField, numberField, requireNew } from '../parts/value-fields.js';

/** @param {Named} upstream */
const pathOf = ({ vhost, name }) => at`parameters/federation-upstream/${vhost}/${name}`;

/** @param {Upstream} [old] */
async function editUpstream(old) {
  const name = textField('name', { required: true, maxlength: 255, value: old?.name, readonly: Boolean(old) });
  const vhost = selectField('vhost', old ? [old.vhost] : governedVhosts());
  const { uri: storedUri, ...given } = old ? (await read(pathOf(old))).value : { uri: '' };
  // The stored URI has a password, so the form does not show it.
  const hint = t(old ? 'federation.uri_kept' : 'federation.uri_hint');
  const uri = withKey('uri', textField('shovel.uri', { required: !old, placeholder: old?.uri }, hint));
  /** @type {Record<string, Field<unknown>>} */
  const fields = {
    exchange: textField('federation.exchange', { value: given.exchange }, t('federation.same_name')),
    queue: textField('federation.queue', { value: given.queue }, t('federation.same_name')),
    'max-hops': numberField('federation.hops', given['max-hops'], 1),
    'prefetch-count': numberField('federation.prefetch', given['prefetch-count']),
    expires: durationField('federation.expires', given.expires),
    'message-ttl': durationField('setting.ttl', given['message-ttl']),
  };
  const keyed = Object.entries(fields).map(([key, field]) => withKey(key, field));
  const rest = Object.entries(given).filter(([key]) => !(key in fields));
  const others = jsonField('setting.others', Object.fromEntries(rest));
  const content = [fieldGrid(name, vhost), fieldGrid(uri), fieldGrid(...keyed), fieldGrid(others)];
  formDialog(t(old ? 'federation.edit' : 'federation.add'), content, t('save'), async () => {
    const path = pathOf({ vhost: vhost.value, name: name.value });
    if (!old) await requireNew(name, path);
    const uris = uri.value.trim().split(/\s+/);
    /** @type {Table} */
    const value = { uri: uris.length > 1 ? uris : uris[0] || storedUri, ...others.value };
    for (const [key, field] of Object.entries(fields)) if (field.value || field.value === 0) value[key] = field.value;
    await blaming(request('PUT', path, { value }), [/uri should/, uri], [/is no key/, others]);
    return t('saved');
  });
}

/** @param {Upstream} it */
const upstreamActions = (it) =>
  fileNote(it) ||
  bar(
    button(t('edit'), () => editUpstream(it)),
    deleteButton('delete', pathOf(it), () => t('federation.delete_question', { name: it.name })),
  );

/** @param {FederationLink} it */
const restartButton = ({ vhost, id, node }) =>
  button(t('shovel.restart'), () =>
    request('DELETE', at`federation-links/vhost/${vhost}/${id}/${node}/restart`).then(() => refresh()),
  );

/** @param {FederationLink} it */
function statusOf({ status, error, blocked }) {
  const tone = error || blocked ? 'warning' : status === 'running' ? 'done' : 'none';
  return [badge(t(`state.${blocked ? 'blocked' : status}`), tone), ' ', error ?? blocked];
}

/** @type {Column<FederationLink>[]} */
const LINK_COLUMNS = [
  { head: 'name', sort: 'name', cell: (it) => [linkTo(it.type, it), ' ', vhostNote(it)] },
  textColumn('type', 'type'),
  { head: 'federation.upstream', sort: 'upstream', cell: (it) => [it.upstream, ' ', aside(it.uri)] },
  { head: 'state', sort: 'status', cell: statusOf },
  numberColumn('map.rate', 'rate', perSecond),
  numberColumn('federation.forwarded', 'forwarded'),
  numberColumn('federation.pending', 'pending'),
  { head: 'actions', cell: (it) => governedVhosts().includes(it.vhost) && restartButton(it) },
];

/** @type {Column<Upstream>[]} */
const UPSTREAM_COLUMNS = [
  { head: 'name', sort: 'name', cell: (it) => [it.name, ' ', vhostNote(it)] },
  textColumn('shovel.uri', 'uri'),
  textColumn('federation.exchange', 'exchange'),
  textColumn('federation.queue', 'queue'),
  numberColumn('federation.hops', 'max_hops'),
  textColumn('link.maker', 'maker'),
  { head: 'actions', cell: (it) => governedVhosts().includes(it.vhost) && upstreamActions(it) },
];

const links = () =>
  pagedList({ path: () => inChosenVhost('federation-links'), columns: LINK_COLUMNS, empty: 'federation.no_links' });
const upstreams = () =>
  pagedList({
    path: () => inChosenVhost('federation-upstreams'),
    columns: UPSTREAM_COLUMNS,
    empty: 'federation.no_upstreams',
  });

export default () => [
  heading(t('federation'), governedVhosts().length > 0 && addButton('federation.add', () => editUpstream())),
  tabs([
    ['links', 'federation.links', links],
    ['upstreams', 'federation.upstreams', upstreams],
  ]),
];
