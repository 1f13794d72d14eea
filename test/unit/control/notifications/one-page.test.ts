// SPDX-License-Identifier: Apache-2.0
// One page for a fault, against models of what PagerDuty and Alertmanager do with the messages.
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { ofLength } from '../../../length.ts';
import { MINUTE, Night, SECOND, TAKEN } from '../../../model/night.ts';

const at = (name: string) => ({ url: `http://${name}.test` });
const receivers = (more: object) => [
  { name: 'pager', ...more, pagerduty: { ...at('pager'), routingKey: 'k'.repeat(32) } },
  { name: 'alerts', ...more, alertmanager: at('alerts') },
  { name: 'chat', ...more, webhook: at('chat') },
];

let night: Night;
afterEach(() => night.stop());

const now = () => new Date(night.clock.wallMs()).toISOString();
const sentTo = (name: string) =>
  night.bodies().filter((_, index) => night.posts[index]?.post.url.includes(name));

const fault = (detector: string, state: string, harm: object = {}, name = 'web') => {
  const problems = [
    { workload: name, workloadUid: name, detector, state, lastTransitionTime: now() },
  ];
  night.say(name, { state: 'Open', reason: 'NoRemedy', problems, harm }, name, {
    detector,
    since: now(),
  });
};
const STEPS = {
  slow: () => fault('Latency', 'Firing'),
  fail: () => fault('ErrorRate', 'Firing'),
  other: () => fault('ErrorRate', 'Firing', {}, 'cart'),
  down: () => fault('CrashLoop', 'Firing', { pods: { workload: 'web', ready: 0, desired: 2 } }),
  blind: () => fault('ErrorRate', 'Unknown'),
  recover: () => fault('ErrorRate', 'Clear', { recoveredAt: now() }),
  ask: () => night.ask('web'),
  approve: () =>
    night.ask('web', 'Verifying', {
      admittedAt: now(),
      approval: { deadline: now(), approver: 'alice' },
    }),
  escalate: () => night.close('web', 'Escalated'),
  close: () => night.close('web'),
  wait: () => night.clock.advance(10 * MINUTE),
  lead: () => night.lead(),
};
const play = async (story: string): Promise<void> => {
  for (const step of story.split(' ')) {
    await STEPS[step as keyof typeof STEPS]();
    await night.clock.advance(45 * SECOND);
  }
};
const begin = (more: object = {}): void => {
  night?.stop();
  night = new Night();
  night.sendTo(receivers(more));
};

/** Only a trigger whose key is not open wakes someone. */
const pager = () => {
  const open = new Map<string, string>();
  let pages = 0;
  for (const { dedup_key: key, payload } of sentTo('pager')) {
    if (payload && !open.has(key)) pages += 1;
    if (payload) open.set(key, payload.severity);
    else open.delete(key);
  }
  return { pages, open: [...open.values()] };
};
const firing = () =>
  [
    ...new Map(
      sentTo('alerts')
        .flat()
        .map((each) => [JSON.stringify(each.labels), each]),
    ).values(),
  ].filter(({ endsAt }) => endsAt > now());
const severities = () => [...new Set(firing().map(({ labels }) => labels.severity))];

it.each([
  ['fail lead ask', 1, ['error'], 'Found Asked'],
  ['fail ask down escalate', 1, ['critical'], 'Found Asked Worsened Escalated'],
  ['fail wait ask', 2, ['error'], 'Found Asked'],
  ['fail wait down', 2, ['critical'], 'Found Worsened'],
  ['slow ask', 2, ['error'], 'Found Asked'],
  ['fail ask approve escalate', 2, ['critical'], 'Found Asked Decided Escalated'],
  ['fail down fail down slow', 1, ['critical'], 'Found Worsened'],
  ['down blind wait', 1, ['critical'], 'Found'],
  ['fail recover', 1, [], 'Found Recovered'],
  ['fail close', 1, [], 'Found Recovered'],
  ['fail recover lead wait close wait', 1, [], 'Found Recovered Resolved'],
  ['fail recover fail recover fail recover', 2, ['error'], 'Found Recovered Relapsed'],
  ['fail recover fail recover wait', 2, [], 'Found Recovered Relapsed Recovered'],
  ['down recover fail', 2, ['error'], 'Found Recovered Relapsed'],
  ['fail other recover', 2, ['error'], 'Found Found Recovered'],
])('%s: pages %i times, and leaves %j open', async (story, pages, open, news) => {
  begin();
  await play(story);
  expect(pager()).toEqual({ pages, open });
  expect(severities()).toEqual(open);
  expect(
    sentTo('chat')
      .map((each) => each.news)
      .join(' '),
  ).toBe(news);
});

it.each([
  ['fail ask', ['HomeostatProblem']],
  ['fail wait ask', ['HomeostatProblem', 'HomeostatApprovalNeeded']],
])('%s: Alertmanager has %j, with the commands', async (story, names) => {
  begin();
  await play(story);
  expect(firing().map(({ labels }) => labels.alertname)).toEqual(names);
  expect(firing()[0].annotations.commands).toContain('approve');
});

it('leaves no `error` behind when a receiver takes `errorAsCritical`, and raises no warning', async () => {
  begin();
  await play('fail ask');
  const receiver = { name: 'alerts', alertmanager: { ...at('alerts'), errorAsCritical: true } };
  night.sendTo([receiver]);
  await play('fail fail');
  expect(firing().map(({ labels }) => labels.severity)).toEqual(['critical', 'critical']);
  await play('approve close wait');
  expect(firing()).toEqual([]);
  begin();
  night.sendTo([receiver]);
  await play('slow');
  expect(severities()).toEqual(['warning']);
});

it('has one open alert while users fail, one severity everywhere, and nothing open at the end', async () => {
  const steps = fc.constantFrom(
    ...Object.keys(STEPS).filter((each) => each !== 'other' && each !== 'close'),
  );
  await fc.assert(
    fc.property(
      fc.array(steps, { maxLength: 8 }),
      fc.constantFrom('warning', 'error'),
      async (story, minSeverity) => {
        begin({ minSeverity });
        for (const step of ['fail', ...story]) {
          await play(step);
          const { open } = pager();
          expect(severities()).toEqual(open);
          if (open.length > 0 || step === 'fail' || step === 'down')
            expect(open).toEqual([sentTo('chat').at(-1).severity]);
        }
        await play('approve close wait');
        expect([pager().open, firing()]).toEqual([[], []]);
      },
    ),
    { numRuns: ofLength(25, 200), examples: [[['recover', 'slow'], 'error']] },
  );
});

it('takes a later fault with its own Incident for no relapse', async () => {
  begin();
  await play('fail recover');
  night.say('web', { supersededBy: 'shop/other' });
  await play('wait');
  expect(pager()).toEqual({ pages: 1, open: [] });
});

it('opens the alert again if a resolve got no response before a relapse', async () => {
  begin();
  await play('fail');
  night.answer = () => ({ kind: 'failed', message: 'ECONNRESET', retryAfterMs: null });
  await play('recover');
  night.answer = () => TAKEN;
  await play('fail fail');
  expect([pager().open, severities()]).toEqual([['error'], ['error']]);
});

it.each([
  {},
  { onePage: false },
  { severityFrom: 'type' },
  { onePage: true, severityFrom: 'type' },
])(
  'sends an outage as critical and slowness as a warning to a receiver with %j',
  async (fields) => {
    for (const [story, severity] of [
      ['down', 'critical'],
      ['slow', 'warning'],
    ] as const) {
      begin(fields);
      await play(story);
      expect(pager()).toEqual({ pages: 1, open: [severity] });
      expect(severities()).toEqual([severity]);
      expect(sentTo('chat')).toMatchObject([{ severity }]);
    }
  },
);

it('sends a race as info', async () => {
  begin({ races: true });
  fault('Race', 'Firing');
  await play('wait');
  expect([pager().open, severities()]).toEqual([['info'], ['info']]);
});

/** Plays a story, of which a release that paged by type has sent the last message. */
const upgradeAfter = async (story: string, news: string, alerts: readonly string[]) => {
  begin();
  night.stop();
  await play(story);
  const told = { news, time: now(), since: now(), asked: ['restart-web'], affected: [] };
  night.say('web', {
    openedAt: now(),
    impactLevels: [{ time: now(), level: 'Failing' }],
    notices: {
      pager: { ...told, thread: 'old' },
      alerts: { ...told, firing: alerts, resolved: [] },
    },
  });
  night.lead();
  await play('wait');
};

it.each([
  ['slow', 'Found', { Found: 'warning' }],
  ['fail ask', 'Asked', { Found: 'warning', Asked: 'warning' }],
  ['fail escalate', 'Escalated', { Found: 'warning', Escalated: 'critical' }],
])('%s, then an upgrade: pages nobody again, and ends the alerts', async (story, news, alerts) => {
  await upgradeAfter(story, news, Object.keys(alerts));
  expect(sentTo('pager')).toEqual([]);
  expect(severities()).toHaveLength(1);
  await play('approve close wait');
  expect(sentTo('pager').at(-1)).toMatchObject({ dedup_key: 'old', event_action: 'resolve' });
  expect([pager().pages, firing()]).toEqual([0, []]);
  const labels = sentTo('alerts')
    .flat()
    .map(({ labels }) => `${labels.alertname} ${labels.severity}`);
  const names = { Found: 'Problem', Asked: 'ApprovalNeeded', Escalated: 'PersonNeeded' };
  for (const [alert, severity] of Object.entries(alerts))
    expect(labels).toContain(`Homeostat${names[alert as keyof typeof names]} ${severity}`);
});

it('pages for an outage that was sent as a warning before an upgrade', async () => {
  await upgradeAfter('down', 'Found', ['Found']);
  expect([pager(), severities()]).toEqual([{ pages: 1, open: ['critical'] }, ['critical']]);
  expect(sentTo('pager').at(-1)).toMatchObject({ dedup_key: 'old', event_action: 'resolve' });
});

it('can leave out an escalation that still tries', async () => {
  const escalate = async (more: object) => {
    begin({ minSeverity: 'critical', ...more });
    await play('fail');
    night.say('web', { state: 'Escalated' });
    await play('wait');
  };
  const kinds = () => [
    sentTo('chat').at(-1)?.escalation,
    sentTo('pager').at(-1)?.payload.custom_details.escalation,
    sentTo('alerts').at(-1)?.[0].annotations.escalation,
  ];
  await escalate({});
  expect(kinds()).toEqual(Array(3).fill('StillTrying'));
  await escalate({ escalations: ['GivenUp'] });
  expect(night.bodies()).toEqual([]);
  await play('escalate');
  expect(kinds()).toEqual(Array(3).fill('GivenUp'));
});

it('names a workload that joins later, once, and pages nobody again', async () => {
  begin();
  night.sendTo([...receivers({}), { name: 'phone', minSeverity: 'error', webhook: at('phone') }]);
  await play('fail escalate');
  const paged = () => ['pager', 'phone'].map(sentTo);
  const before = paged();
  const problems = ['web', 'cart'].map((workload) => ({
    workload,
    workloadUid: workload,
    detector: 'ErrorRate',
    state: 'Firing',
    lastTransitionTime: now(),
  }));
  night.say('web', { problems });
  await play('wait lead wait');
  expect(sentTo('chat').map(({ news, affected }) => [news, affected])).toEqual([
    ['Found', undefined],
    ['Escalated', undefined],
    ['Found', ['shop/cart']],
  ]);
  expect(JSON.stringify(sentTo('alerts').at(-1))).toContain('cart');
  expect(paged()).toEqual(before);
});

it.each([false, true])(
  'sends the class of a logged error, and with quoteLogs (%s) its line',
  async (quoteLogs) => {
    begin({ quoteLogs });
    STEPS.fail();
    const error = {
      workload: 'Deployment/web',
      container: 'app',
      errorClass: 'Locked',
      line: 'order 7 is locked',
      history: 'New',
      pods: [],
      continues: true,
      cleanPods: 0,
    };
    night.say('web', {
      investigation: {
        since: now(),
        errors: [error],
        probes: [],
        fullClaims: [],
        dependencies: [],
        checked: [],
      },
    });
    await play('fail');
    for (const name of ['pager', 'alerts', 'chat']) {
      const sent = JSON.stringify(sentTo(name));
      expect([
        sent.includes('a wait for a lock') || sent.includes(error.errorClass),
        sent.includes(error.line),
      ]).toEqual([true, quoteLogs]);
    }
  },
);
