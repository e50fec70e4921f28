import { param } from '../core/address.js';
import { at } from '../core/api.js';
import { live } from '../core/live.js';
import { facts, heading, linkTo, panel, section } from '../parts/blocks.js';
import { FLOW_FIELDS, chart, chartPath, chartTitle, rateCurve } from '../parts/chart.js';
import { CHANNEL_COLUMNS, CONSUMER_COLUMNS, linkList } from '../parts/client-columns.js';
import { table } from '../parts/table.js';

/** @param {Channel} it */
const details = (it) => [
  section('consumers', table(CONSUMER_COLUMNS, it.consumer_details, 'consumers.none')),
  panel(
    facts([
      ['client', linkTo('client', it.connection_details)],
      ['client.publishes', linkList('exchange', it.vhost, it.publishes_to, 50)],
      ...CHANNEL_COLUMNS.slice(1).map(({ head, cell }) => /** @type {[TextKey, Content]} */ ([head, cell(it)])),
    ]),
  ),
];

export default function () {
  const path = at`channels/${param('name')}`;
  return [
    heading(param('name')),
    chart(
      chartPath(path, `${FLOW_FIELDS},message_stats.ack_details`),
      (/** @type {Channel} */ { message_stats: stats }) => [
        rateCurve('in', stats?.publish_details),
        rateCurve('out', stats?.deliver_get_details),
        rateCurve('acked', stats?.ack_details),
      ],
      '',
      chartTitle('chart.message_rates'),
    ),
    live(`${path}?explain=true`, details),
  ];
}
