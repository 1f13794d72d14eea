// SPDX-License-Identifier: Apache-2.0
// A bad setting from the first page to the end, as the on-call reads it.
import { expect, it } from 'vitest';
import type { Post } from '../../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { RevertStage } from './revert-stage.ts';

const FILE = parseReceivers(`receivers:
  - { name: chat, webhook: { url: "http://chat.test" } }
  - { name: pager, minSeverity: error, pagerduty: { url: "http://pager.test", routingKey: ${'k'.repeat(32)} } }`);

const misconfigured = async (strategy?: object) => {
  const [chat, pager]: [Json[], Json[]] = [[], []];
  const post = async ({ url, body }: Post) => {
    (url.includes('chat') ? chat : pager).push(body);
    return { kind: 'taken', body: '' } as const;
  };
  const stage = await RevertStage.healthy({
    strategy,
    policy: {
      triggers: [
        { name: 'outage', unavailable: {} },
        { name: 'crashes', crashLoop: {} },
        { name: 'releases', rolloutRegression: {} },
      ],
      verify: { window: '3m' },
    },
    prepare: (each: RevertStage) => {
      each.surroundings = { notifier: { receivers: async () => FILE, post } };
    },
  });
  await (await stage.misconfigure()).run(90);
  return { stage, chat, pager };
};

it('pages once for an outage, and ends the alert while the fix is still verified', async () => {
  const { stage, chat, pager } = await misconfigured({ type: 'Recreate' });
  expect(pager[0].payload).toMatchObject({
    severity: 'critical',
    summary: expect.stringMatching(/^web is down: 0 of 3 /),
  });
  say(stage.server, stage.records.at(-1), { decision: 'Approve' });
  await stage.run(60, () => chat.at(-1).news === 'Recovered');
  expect([chat.at(-1).news, pager.at(-1).event_action, stage.action.phase]).toEqual([
    'Recovered',
    'resolve',
    'Verifying',
  ]);
  const { pods } = stage.incident.harm;
  expect(Date.parse(pods.downUntil)).toBeGreaterThan(Date.parse(stage.action.actedAt));
  const { impact, todo } = stage.incident.summary;
  stage.kill();
  await stage.run(600, () => stage.incident.state === 'Resolved');
  expect(stage.incident).toMatchObject({
    outcome: 'Healed',
    harm: { pods },
    summary: { impact, todo },
  });
  expect(new Set(pager.map((each) => each.dedup_key)).size).toBe(1);
  // No fix by hand is advised once Homeostat makes it.
  const later = chat.slice(chat.findIndex(({ news }) => news === 'Asked') + 1);
  expect(later).toMatchObject([
    { news: 'Decided', commands: [] },
    { news: 'Recovered', commands: [] },
  ]);
  for (const { text } of chat) {
    expect(text.match(/ConfigMap \S+ changed/g)).toHaveLength(1);
    expect(text).not.toMatch(/template \w+/i);
  }
});

it('wakes nobody while the old pods serve, and does not advise a rejected fix', async () => {
  const { stage, chat, pager } = await misconfigured();
  expect(chat.at(-1)).toMatchObject({ news: 'Asked', impactLevel: 'AtRisk', severity: 'warning' });
  await stage.decide('Reject');
  expect(chat.find(({ news }) => news === 'Decided').commands).toEqual([
    'kubectl logs deployment/web -n shop',
  ]);
  expect([pager, stage.incident.harm.recoveredAt]).toEqual([[], undefined]);
});
