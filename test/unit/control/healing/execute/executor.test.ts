// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../../src/api/healing-action.ts';
import type { ApiReply } from '../../../../../src/base/domain/cluster/cluster.ts';
import { BudgetLedger } from '../../../../../src/control/change/budget-ledger.ts';
import { Executor } from '../../../../../src/control/healing/execute/executor.ts';
import type { ExecutionPorts } from '../../../../../src/control/healing/execute/executor-ports.ts';
import type { ModelObject } from '../../../../../src/offline/simulate/api-server.ts';
import { type FaultPlan, FaultPort, isWrite } from '../../../../model/fault-port.ts';
import { ModelLeadership } from '../../../../model/lease.ts';
import { APPROVALS, approvalsChangedOn, say } from '../../../../model/people.ts';
import { ACTIONS, Shop } from '../../../../model/shop.ts';

const executor = (shop: Shop, plan?: FaultPlan, ports: Partial<ExecutionPorts> = {}): Executor => {
  const cluster = ports.cluster ?? new FaultPort(shop.server.portFor('operator'), plan);
  return new Executor(
    {
      cluster,
      analysis: shop.analysis,
      clock: shop.clock,
      leadership: new ModelLeadership(shop.clock, 'operator', 1),
      metrics: shop.metrics,
      ledger: new BudgetLedger({ ...ports, cluster, clock: shop.clock }),
      ...ports,
    },
    { operatorNamespace: 'homeostat-system', operatorMaxMode: 'Auto', writeDeadlineMs: 3_000 },
  );
};

const writes = (shop: Shop) => shop.server.audit.filter(({ request }) => isWrite(request));

const listsOf = (shop: Shop, resource: string): number =>
  shop.server.audit.filter(
    ({ request }) => request.verb === 'list' && request.resource === resource,
  ).length;

/** Number of the record's creation among the writes: two rehearsals come before. */
const CREATION = 2;

describe('submit', () => {
  it('records a plan that passes, and nothing else happens before it is driven', async () => {
    const shop = await Shop.open();
    const submission = await executor(shop).submit(shop.plan());
    expect(submission).toMatchObject({ kind: 'recorded', adopted: false });
    await shop.clock.advance(60_000);
    expect(
      writes(shop).map(({ request }) => `${request.resource} ${request.dryRun ?? false}`),
    ).toEqual(['pods true', 'pods true', 'healingactions false']);
  });

  it('sends nothing that changes anything when a guard refuses', async () => {
    const shop = await Shop.open({ policy: { suspend: true } });
    const submission = await executor(shop).submit(shop.plan());
    expect(submission).toMatchObject({ kind: 'refused', verdict: { reason: 'Paused' } });
    expect(writes(shop)).toEqual([]);
  });

  it('meets its own record again when the same plan comes twice at once', async () => {
    const shop = await Shop.open();
    const execution = executor(shop);
    const [first, second] = await Promise.all([
      execution.submit(shop.plan()),
      execution.submit(shop.plan()),
    ]);
    expect(first).toMatchObject({ kind: 'recorded', adopted: false });
    expect(second).toMatchObject({ kind: 'recorded', adopted: true });
    expect(shop.records()).toHaveLength(1);
  });

  it('gives the last unit of a budget to one of two plans that come at once', async () => {
    const shop = await Shop.open({
      policy: {
        safety: {
          minHealthy: 0,
          maxConcurrent: 10,
          budgets: [{ name: 'one', max: 1, window: '1h', scope: 'Policy' }],
          cooldown: { perTarget: '0s', perAction: '0s' },
        },
      },
    });
    const execution = executor(shop);
    const other = shop.plan({ incident: 'another-incident' });
    const answers = await Promise.all([execution.submit(shop.plan()), execution.submit(other)]);
    expect(answers.map(({ kind }) => kind)).toEqual(['recorded', 'refused']);
    expect(shop.records()).toHaveLength(1);
  });

  it('does not wait for a namespace about which the API server says nothing', async () => {
    const shop = await Shop.open();
    const server = shop.server.portFor('operator');
    const never = new Promise<ApiReply>(() => undefined);
    const execution = executor(shop, undefined, {
      cluster: {
        send: (request, signal) =>
          request.namespace === 'silent' ? never : server.send(request, signal),
      },
    });
    const plan = shop.plan();
    const pod = { ...plan.target.pod, namespace: 'silent' };
    void execution.submit({ ...plan, target: { ...plan.target, pod } });
    expect(await execution.submit(plan)).toMatchObject({ kind: 'recorded' });
  });

  it('does not wait for another plan about whose target the API server says nothing', async () => {
    const shop = await Shop.open();
    const server = shop.server.portFor('operator');
    const never = new Promise<ApiReply>(() => undefined);
    const execution = executor(shop, undefined, {
      cluster: {
        send: (request, signal) =>
          request.name === 'silent' ? never : server.send(request, signal),
      },
    });
    const plan = shop.plan();
    const pod = { ...plan.target.pod, name: 'silent' };
    void execution.submit({ ...plan, target: { ...plan.target, pod } });
    expect(await execution.submit(plan)).toMatchObject({ kind: 'recorded' });
  });

  it('adopts the record when the reply to its creation is lost', async () => {
    const shop = await Shop.open();
    const submission = await executor(shop, ({ writeIndex }) =>
      writeIndex === CREATION ? { kind: 'lost' } : null,
    ).submit(shop.plan());
    expect(submission).toMatchObject({ kind: 'recorded', adopted: true });
    expect(shop.records()).toHaveLength(1);
  });

  it('says that it does not know when the creation may still arrive', async () => {
    const shop = await Shop.open();
    const submission = await executor(shop, ({ writeIndex }) =>
      writeIndex === CREATION ? { kind: 'dropped' } : null,
    ).submit(shop.plan());
    expect(submission.kind).toBe('inDoubt');
  });

  it('says RBACDenied when records may not be created', async () => {
    const shop = await Shop.open();
    const submission = await executor(shop, ({ writeIndex }) =>
      writeIndex === CREATION ? { kind: 'refuse', status: 403 } : null,
    ).submit(shop.plan());
    expect(submission).toMatchObject({ kind: 'refused', verdict: { reason: 'RBACDenied' } });
  });

  it('goes on with the next plan when a guard throws', async () => {
    const shop = await Shop.open();
    let isBroken = true;
    const execution = executor(shop, undefined, {
      evaluate: () => {
        if (isBroken) throw new Error('a defect');
        return null;
      },
    });
    await expect(execution.submit(shop.plan())).rejects.toThrow('a defect');
    isBroken = false;
    expect((await execution.submit(shop.plan())).kind).toBe('recorded');
  });

  it('writes what it was decided on into the record', async () => {
    const shop = await Shop.open();
    await executor(shop).submit(shop.plan());
    const { spec } = shop.records()[0]!;
    expect(spec).toMatchObject({
      target: { uid: shop.target.metadata.uid, container: 'app' },
      workload: { kind: 'Deployment', name: 'web', uid: shop.web.uid },
      peersBefore: shop.web.pods().map(({ metadata }) => metadata.uid),
      step: { index: 0, name: 'restart', attempt: 1 },
      mode: 'Auto',
      cause: { type: 'MemoryLeak', trigger: 'leak', measures: { lower80TimeToOomMs: '50000' } },
      predicted: { readyReplicas: [3, 4, 3], desiredReplicas: 3, keepsReady: true },
      lineageGeneration: 1,
      budgetsCharged: [],
      action: { restart: { order: 'ReplacementFirst' } },
      limits: { timeout: '10m', settle: '30s', horizon: '1m', resolution: '2s' },
      fencing: { leaseName: 'homeostat', epoch: 1, holder: 'operator' },
    });
  });
});

describe('drive', () => {
  it('drives a record once, however often it is asked to', async () => {
    const shop = await Shop.open();
    const execution = executor(shop);
    const submission = await execution.submit(shop.plan());
    const { record } = submission as { record: HealingAction };
    const { signal } = new AbortController();
    const first = execution.drive(record, signal);
    expect(execution.drive(record, signal)).toBe(first);
    await shop.clock.advance(60_000);
    expect(await first).toMatchObject({ kind: 'terminal' });
    expect(shop.evictions()).toHaveLength(1);
  });

  it('stops when the signal aborts, and leaves the record as it stands', async () => {
    const shop = await Shop.open();
    const execution = executor(shop);
    const submission = await execution.submit(shop.plan());
    const { record } = submission as { record: HealingAction };
    const abort = new AbortController();
    const drive = execution.drive(record, abort.signal);
    await shop.clock.advance(10_000);
    abort.abort();
    expect(await drive).toMatchObject({ kind: 'stopped' });
    const { length } = shop.server.audit;
    await shop.clock.advance(60_000);
    expect(shop.server.audit.length).toBe(length);
    expect(shop.records()[0]?.status?.phase).toBe('Verifying');
  });

  it('leaves a record alone whose action this version does not have', async () => {
    const shop = await Shop.open();
    const execution = executor(shop);
    const { record } = (await execution.submit(shop.plan())) as { record: HealingAction };
    const { length } = shop.server.audit;
    const foreign = { ...record, spec: { ...record.spec, action: { scaleUp: { by: 1 } } } };
    const end = await execution.drive(foreign, new AbortController().signal);
    expect(end).toEqual({ kind: 'foreign', record: foreign });
    expect(shop.server.audit).toHaveLength(length);
  });

  it('tells of every phase once, and of writes that only a person can mend', async () => {
    const shop = await Shop.open();
    const phases: string[] = [];
    const refusals: number[] = [];
    let isDenied = true;
    const execution = executor(
      shop,
      ({ request }) =>
        isDenied && request.resource === ACTIONS.resource && request.subresource === 'status'
          ? { kind: 'refuse', status: 403 }
          : null,
      {
        observer: {
          phaseChanged: ({ status }) => phases.push(status?.phase ?? 'Planned'),
          writeRefused: (_record, status) => refusals.push(status),
        },
      },
    );
    const { record } = (await execution.submit(shop.plan())) as { record: HealingAction };
    const drive = execution.drive(record, new AbortController().signal);
    await shop.clock.advance(120_000);
    expect(refusals.length).toBeGreaterThan(2);
    expect(refusals.length).toBeLessThan(20);
    isDenied = false;
    await shop.clock.advance(120_000);
    expect(await drive).toMatchObject({ kind: 'terminal' });
    expect(phases).toEqual([
      'Planned',
      'Admitted',
      'Executing',
      'Settling',
      'Executing',
      'Settling',
      'Verifying',
      'Succeeded',
    ]);
  });

  it('runs as soon as a person has approved it', async () => {
    const shop = await Shop.open({ mode: 'Approve' });
    const approvalsChanged = approvalsChangedOn(shop.server);
    const execution = executor(shop, undefined, { approvalsChanged });
    const { record } = (await execution.submit(shop.plan())) as { record: HealingAction };
    void execution.drive(record, new AbortController().signal);
    // Said after 5 s; without the wake it would be seen after a minute.
    await shop.clock.advance(7_000);
    expect(shop.records()[0]?.status?.approval).toMatchObject({ approver: 'alice' });
  });

  it('hears a person who answers while it still looks', async () => {
    const shop = await Shop.open({ mode: 'Approve' });
    const approvalsChanged = approvalsChangedOn(shop.server);
    let state: 'asks' | 'has looked' | 'was answered' = 'asks';
    const answer: FaultPlan = ({ request }) => {
      const [asked] = shop.server.peek(ACTIONS);
      if (state === 'has looked') {
        state = 'was answered';
        say(shop.server, asked as ModelObject);
      }
      const isLooking = request.resource === APPROVALS.resource;
      if (state === 'asks' && isLooking && asked?.status?.phase === 'AwaitingApproval') {
        state = 'has looked';
      }
      return null;
    };
    const execution = executor(shop, answer, { approvalsChanged });
    const { record } = (await execution.submit(shop.plan())) as { record: HealingAction };
    void execution.drive(record, new AbortController().signal);
    await shop.clock.advance(4_000);
    expect(shop.records()[0]?.status?.approval).toMatchObject({ approver: 'alice' });
  });

  it('looks for the replacement as soon as a pod has changed', async () => {
    const shop = await Shop.open();
    const podsChanged = (workloadUid: string, signal: AbortSignal): Promise<void> =>
      new Promise((resolve) => {
        signal.addEventListener('abort', () => resolve());
        shop.server.onChange(({ resource }) => {
          if (resource === 'pods' && workloadUid === record.spec.workload.uid) resolve();
        });
      });
    const execution = executor(shop, undefined, { podsChanged });
    const { record } = (await execution.submit(shop.plan())) as { record: HealingAction };
    const drive = execution.drive(record, new AbortController().signal);
    await shop.clock.advance(60_000);
    await drive;
    const { actedAt, verification } = shop.records()[0]?.status ?? {};
    const tookMs = Date.parse(verification?.startedAt ?? '') - Date.parse(actedAt ?? '');
    // Made after 0.5 s, Ready after 2 s more.
    expect(tookMs).toBe(2_500);
  });
});

describe('plans for several workloads that wait for their turn', () => {
  const roomForTwo: NonNullable<ExecutionPorts['evaluate']> = (_, { records }) =>
    records.kind === 'known' && records.value.length < 2
      ? null
      : { reason: 'BudgetExhausted', message: 'two' };
  const submitAll = async (shop: Shop, uids: readonly string[], faults?: FaultPlan) => {
    const execution = executor(shop, faults, { evaluate: roomForTwo });
    const { target } = shop.plan();
    const plans = uids.map((uid) =>
      shop.plan({ incident: uid, target: { ...target, workload: { ...target.workload, uid } } }),
    );
    return (await Promise.all(plans.map((plan) => execution.submit(plan)))).map(({ kind }) => kind);
  };

  it('share one list of the records, beside that on which each was judged', async () => {
    const shop = await Shop.open();
    expect(await submitAll(shop, ['a', 'b'])).toEqual(['recorded', 'recorded']);
    expect(listsOf(shop, ACTIONS.resource)).toBe(3);
  });

  it.each(['answered', 'lost'])('count the records of those before them: %s', async (kind) => {
    const shop = await Shop.open();
    const lose: FaultPlan = ({ request: { resource, verb } }) =>
      kind === 'lost' && resource === ACTIONS.resource && verb !== 'list' ? { kind } : null;
    expect((await submitAll(shop, ['a', 'b', 'c'], lose))[2]).toBe('refused');
    expect(shop.records()).toHaveLength(2);
  });
});

describe('a wait of which the watch has no news', () => {
  const waiting = async (settle: string, readyDelayMs: number) => {
    const actions = [{ name: 'restart', restart: {}, timeout: '10m', settle }];
    const shop = await Shop.open({ policy: { actions }, workload: { readyDelayMs } });
    const execution = executor(shop, undefined, {
      podsChanged: () => new Promise(() => undefined),
    });
    const { record } = (await execution.submit(shop.plan())) as { record: HealingAction };
    void execution.drive(record, new AbortController().signal);
    await shop.clock.advance(1_000);
    return shop;
  };

  it('lists the pods only every half minute', async () => {
    const shop = await waiting('5m', 60_000);
    const before = listsOf(shop, 'pods');
    await shop.clock.advance(28_000);
    expect(listsOf(shop, 'pods')).toBe(before);
    await shop.clock.advance(20_000);
    expect(listsOf(shop, 'pods')).toBe(before + 1);
  });

  it('gives nothing up on an old look', async () => {
    const shop = await waiting('10s', 60_000);
    await shop.clock.advance(8_000);
    const { length } = shop.server.audit;
    await shop.clock.advance(2_000);
    const requests = shop.server.audit.slice(length).map(({ request }) => request);
    const first = requests.findIndex(isWrite);
    expect(JSON.stringify(requests[first])).toContain('Undoing');
    expect(requests.slice(0, first).map(({ resource }) => resource)).toContain('pods');
  });

  it('looks anew when the workload has changed', async () => {
    const shop = await waiting('5m', 60_000);
    const before = listsOf(shop, 'pods');
    await shop.server.portFor('person').send({
      verb: 'patch',
      group: 'apps',
      version: 'v1',
      resource: 'deployments',
      namespace: 'shop',
      name: 'web',
      patchType: 'merge',
      body: { metadata: { labels: { team: 'a' } } },
    });
    await shop.clock.advance(2_000);
    expect(listsOf(shop, 'pods')).toBe(before + 1);
  });
});
