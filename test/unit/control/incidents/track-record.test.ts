// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../src/api/healing-action.ts';
import type { HealingApproval } from '../../../../src/api/healing-approval.ts';
import type { Incident } from '../../../../src/api/incident.ts';
import {
  ROW_LIMITS,
  type Totals,
  TRACK_RECORDS,
  trackRecordStatusSchema,
} from '../../../../src/api/track-record.ts';
import { sumOf } from '../../../../src/base/domain/actions/track-record.ts';
import type { ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import { HistoryCleaner } from '../../../../src/control/incidents/expiry.ts';
import { type History, withHistory } from '../../../../src/control/incidents/track-record/count.ts';
import { TrackRecordWriter } from '../../../../src/control/incidents/track-record/writer.ts';
import type { ControllerPorts } from '../../../../src/kubernetes/cache/ports.ts';
import { refuse } from '../../../../src/offline/simulate/answers.ts';
import { ModelApiServer } from '../../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import * as records from '../../../fixtures/api/records.ts';
import { Dice } from '../../../soak/dice.ts';

const DAY_MS = 86_400_000;
const START_MS = new VirtualClock().wallMs();
const at = (second: number): string => timeText(START_MS + 1_000 * second);
const meta = (name: string, second = 0) => ({
  name,
  namespace: 'shop',
  uid: name,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: at(second),
});
const WORKLOAD = records.healingAction.spec.workload.name;

const action = (name: string, status: object, spec: object = {}, second = 0) =>
  ({
    metadata: meta(name, second),
    spec: { ...records.healingAction.spec, mode: 'Approve', incidentRef: { name: 'i' }, ...spec },
    status: { finishedAt: at(second + 600), ...status },
  }) as unknown as HealingAction;

const incident = (status: object) =>
  ({
    metadata: meta('i'),
    spec: records.incident.spec,
    status: { state: 'Resolved', openedAt: at(0), closedAt: at(900), ...status },
  }) as Incident;

const history = (some: Partial<History>): History => ({
  incidents: [],
  actions: [],
  approvals: [],
  ...some,
});
const sum = (totals: Totals<string> | undefined) =>
  sumOf([...(totals?.days ?? []), ...(totals?.recent ?? [])]);
const totalsAfter = (...steps: Partial<History>[]) =>
  steps.reduce(
    (status, each) => withHistory(status, history(each), START_MS),
    withHistory({}, history({}), START_MS),
  );

describe('the stored totals', () => {
  const stage = (fails: () => boolean = () => false) => {
    const clock = new VirtualClock();
    const server = new ModelApiServer(clock, { unaudited: true });
    const sent: string[] = [];
    const send = async (request: ApiRequest) => {
      sent.push(request.verb);
      const reply = fails() ? undefined : server.handle('homeostat', request);
      return reply && !fails() ? reply : refuse(500, 'Timeout', 'lost');
    };
    const log = { warn: () => undefined, info: () => undefined, debug: () => undefined };
    const stored = () => trackRecordStatusSchema.parse(server.peek(TRACK_RECORDS)[0]?.status);
    return {
      clock,
      sent,
      stored,
      ports: { clock, cluster: { send }, log } as unknown as ControllerPorts,
    };
  };

  it.each([1, 2])(
    'are exact and bounded despite lost requests, restarts and a stale second leader (seed %i)',
    async (seed) => {
      const dice = new Dice(seed);
      const { clock, ports, stored } = stage(() => dice.chance(0.1));
      const [all, stale]: [HealingAction[], TrackRecordWriter] = [[], new TrackRecordWriter(ports)];
      let [leader, present] = [new TrackRecordWriter(ports), [] as HealingAction[]];
      for (let round = 0; round < 30; round += 1) {
        const second = (clock.wallMs() - START_MS) / 1_000;
        const fresh = Array.from({ length: dice.pick([0, 3, 20, 250]) }, (_, index) =>
          action(
            `a-${round}-${index}`,
            { phase: 'Expired' },
            { policyRef: { name: `p-${dice.whole(1, 90)}` } },
            second + dice.whole(0, 3),
          ),
        );
        const behind = stale.save('shop', history({ actions: present }));
        all.push(...fresh);
        present = [...present, ...fresh];
        while (!(await leader.save('shop', history({ actions: present }))));
        await behind;
        present = present.filter(() => dice.chance(0.6));
        if (dice.chance(0.3)) leader = new TrackRecordWriter(ports);
        await clock.advance(dice.whole(1, 96) * 3_600_000);
      }
      expect(all.length).toBeGreaterThan(2 * (ROW_LIMITS.recent + ROW_LIMITS.named));
      expect(sum(stored().remedies)).toMatchObject({ proposed: all.length, expired: all.length });
      expect(JSON.stringify(stored()).length).toBeLessThan(80_000);
    },
  );

  it.each([1, 300])(
    'keep %i actions for 90 days, and cost no request while nothing changes',
    async (length) => {
      const { clock, ports, stored, sent } = stage();
      const writer = new TrackRecordWriter(ports);
      await writer.save('idle', history({}));
      const actions = Array.from({ length }, (_, index) =>
        action(`a-${index}`, { phase: 'Rejected' }),
      );
      for (const each of [actions, [...actions]])
        await writer.save('shop', history({ actions: each }));
      expect(sent).toEqual(['get', 'create', 'patch']);
      await clock.advance(89 * DAY_MS);
      await writer.save('shop', history({}));
      expect(sum(stored().remedies)).toMatchObject({ rejected: length });
      await clock.advance(DAY_MS);
      await writer.save('shop', history({}));
      expect(stored().remedies).toMatchObject({ recent: [], days: [] });
    },
  );

  it('delay the deletion of what they lack, but only for an hour', async () => {
    const { clock, ports, sent } = stage(() => true);
    const none = () => [];
    const actions = () => [action('old', { phase: 'Expired' }, {}, -10 * 86_400)];
    const state = {
      actions,
      incidents: none,
      violations: none,
      approvals: none,
      policies: none,
      invalidPolicies: none,
    };
    const cleaner = new HistoryCleaner({ ...ports, state: state as never }, true);
    for (let minute = 0; minute <= 60; minute += 1) {
      expect(sent).not.toContain('delete');
      for (const { run } of cleaner.tasks()) await run();
      await clock.advance(60_000);
    }
    expect(sent).toContain('delete');
  });

  it('count nothing again that a backup has restored with new UIDs', () => {
    const objects = {
      actions: [action('a', { phase: 'Expired' })],
      incidents: [incident({ outcome: 'Healed' })],
    };
    const restored = JSON.parse(JSON.stringify(objects).replaceAll('"uid":"', '"uid":"new-'));
    expect(totalsAfter(objects, restored)).toEqual(totalsAfter(objects));
  });
});

it('counts an Incident once, by its last ending, and a doubtful ending as unknown', () => {
  const endings = (...all: object[]) =>
    sum(totalsAfter(...all.map((each) => ({ incidents: [incident(each)] })), {}).incidents);
  expect(endings({ outcome: 'Healed' }, { state: 'Flapping' })).toEqual({});
  const again = {
    outcome: 'FixedBySomeone',
    closedAt: at(2_000),
    occurrences: { count: 2, pods: 1 },
  };
  expect(endings({ outcome: 'Healed' }, again)).toEqual({ fixedBySomeone: 1, returns: 1 });
  expect(endings({ outcome: 'GoneByItself', outcomeDoubt: 'ChangesNotObserved' })).toEqual({
    unknown: 1,
  });
  expect(endings({ outcome: 'Merged' })).toEqual({});
});

it.each([
  ['rollback', [{ type: 'Template', name: WORKLOAD, isUndo: true }], 'sameFix'],
  ['rollback', [{ type: 'Template', name: WORKLOAD, isUndo: false }], 'otherFix'],
  ['rollback', [{ type: 'Template', name: 'other', isUndo: true }], 'otherFix'],
  ['rollback', [{ type: 'Template', name: WORKLOAD }], 'unknownFix'],
  [
    'revert',
    [{ type: 'ConfigMap', name: 'settings', isUndo: true }, { type: 'Restart' }],
    'sameFix',
  ],
  ['restart', [{ type: 'ConfigMap', name: 'settings' }, { type: 'Restart' }], 'otherFix'],
  ['restart', [{ type: 'Restart' }], 'sameFix'],
  ['restart', undefined, 'unknownFix'],
  ['raiseLimit', [{ type: 'Resources', name: WORKLOAD }], 'sameFix'],
])('counts two dry runs of %s, followed by %j, as one %s', (id, manualFixes, result) => {
  const spec = {
    mode: 'DryRun',
    action: { [id]: {} },
    revert: id === 'revert' ? { objects: [{ name: 'settings' }] } : undefined,
  };
  const actions = ['a', 'b'].map((name) => action(name, { phase: 'Simulated' }, spec));
  const course = [
    [incident({ state: 'Open' })],
    [incident({ outcome: 'FixedBySomeone', manualFixes })],
    [],
  ];
  expect(sum(totalsAfter(...course.map((incidents) => ({ actions, incidents }))).remedies)).toEqual(
    {
      proposed: 1,
      dryRuns: 1,
      [result]: 1,
    },
  );
});

it('counts only the harm until a decision, once for requests that overlap', () => {
  const levels = Object.entries({ AtRisk: 0, Failing: 100, Unknown: 200, Outage: 230 });
  const incidents = [
    incident({ impactLevels: levels.map(([level, second]) => ({ level, time: at(second) })) }),
  ];
  const actions = [
    action('a', { phase: 'Rejected', finishedAt: at(150) }, { approvalReason: 'may hold data' }),
    action('b', { phase: 'Succeeded', admittedAt: at(500), approval: { name: 'yes' } }, {}, 50),
  ];
  const approvals = [
    { metadata: meta('yes', 300), spec: { actionRef: { uid: 'b' } } } as HealingApproval,
  ];
  expect(sum(totalsAfter({ incidents, actions, approvals }, { actions }).remedies)).toEqual({
    proposed: 2,
    rejected: 1,
    approved: 1,
    helped: 1,
    forAuto: 1,
    harmSeconds: 170,
    unknownHarmSeconds: 30,
  });
});

it.each([
  ['Ineffective', 'notHelped'],
  ['TargetChanged', 'inconclusive'],
])('counts a failure with the reason %s as %s', (reason, effect) => {
  const actions = [action('a', { phase: 'Failed', reason, admittedAt: at(0) }, { mode: 'Auto' })];
  expect(sum(totalsAfter({ actions }).remedies)).toEqual({
    proposed: 1,
    automatic: 1,
    [effect]: 1,
    againstAuto: 1,
  });
});

const asking = (reasons: string[], waived?: string[]) => ({
  ...(waived ? { mode: 'Auto' } : { approvalReason: 'why' }),
  approvalCase: { reasons, clauses: [], waived },
});
const HELPED = { phase: 'Succeeded', admittedAt: at(1) };

it.each([
  [asking(['UndoesDeploy']), HELPED, ['UndoesDeploy'], { forWaiver: 1 }],
  [asking(['UndoesDeploy']), { phase: 'Rejected' }, ['UndoesDeploy'], { againstWaiver: 1 }],
  [asking(['UndoesDeploy']), { phase: 'Expired' }, ['UndoesDeploy'], {}],
  [asking(['UndoesDeploy', 'Migration']), HELPED, ['Migration', 'UndoesDeploy'], {}],
  [asking([], ['UndoesDeploy']), HELPED, ['UndoesDeploy'], { helpedAlone: 1 }],
  [
    asking([], ['UndoesDeploy']),
    { ...HELPED, phase: 'Undone' },
    ['UndoesDeploy'],
    { againstWaiver: 1 },
  ],
  [{ approvalReason: 'of an earlier release' }, HELPED, undefined, {}],
  [asking([]), HELPED, undefined, {}],
])('counts %j that ends as %j by its reasons', (spec, status, reasons, expected) => {
  const [entry] = totalsAfter({ actions: [action('a', status, spec)] }).remedies.recent;
  expect(entry?.reasons).toEqual(reasons);
  const credit = Object.entries(entry!.counts).filter(([name]) => /Auto$|Waiver|Alone/.test(name));
  expect(Object.fromEntries(credit)).toEqual(expected);
});

it('keeps the reasons apart in the daily totals, and drops them only with the subject', () => {
  const daysAfter = (policyOf: (index: number) => string) => {
    const actions = Array.from({ length: 3 * ROW_LIMITS.recent }, (_, index) => {
      const spec = asking([index % 2 ? 'UndoesDeploy' : 'Migration']);
      const policyRef = { name: policyOf(index) };
      return action(`a-${index}`, { phase: 'Rejected' }, { ...spec, policyRef }, index);
    });
    return trackRecordStatusSchema.parse(totalsAfter({ actions })).remedies!.days;
  };
  expect(daysAfter(() => 'p')).toMatchObject([
    { reasons: ['Migration'], counts: { rejected: 200 } },
    { reasons: ['UndoesDeploy'], counts: { rejected: 200, againstWaiver: 200 } },
  ]);
  const unnamed = daysAfter((index) => `p-${index}`).filter(({ subject }) => subject === '');
  expect(unnamed.map(({ reasons, counts }) => [reasons, counts['againstWaiver']])).toEqual([
    [undefined, 100],
  ]);
});
