// Names in links and in text.
import { pageTest } from './rig.js';

pageTest("links into RabbitMQ's UI open the matching view", async (it) => {
  await it.api('PUT', 'queues/%2F/a%2Fb');
  for (const [link, title] of [
    ['queues/%2F/a%2Fb', 'a/b'],
    ['exchanges/%2F/amq.topic', 'amq.topic'],
    ['connections', /Clients|Connections/],
  ]) {
    await it.visit(link);
    await it.page.locator('h1', { hasText: title }).waitFor();
  }
});

pageTest('a name cannot reverse the text that follows it', async (it) => {
  await it.api('PUT', `queues/%2F/${encodeURIComponent('left\u202eright')}`);
  await it.visit('queues');
  await it.sees('left\\u202eright');
});
