// SPDX-License-Identifier: Apache-2.0
/** The limits of `spec.safety`, and other work on the same workload. */
import { PODS } from '../../../../src/offline/simulate/api-server.ts';
import { SLO } from '../../../model/scaling-world.ts';
import { controlOf, MARGIN_SECONDS } from '../control.ts';
import { resize, restart, revert, rollback } from '../fixtures/healing.ts';
import { obstacle, outcome, type Scenario, SENT } from '../scenario.ts';
import { own, type Trial } from '../trial.ts';

const budgetOf = (max: number) => ({
  budgets: [{ name: 'shared', max, window: '1h', scope: 'Namespace' }],
});

export const budgetExhausted = obstacle('BudgetExhausted', (trial) =>
  trial.editPolicy({ safety: budgetOf(0) }),
);

/** Adds a policy that scales another Deployment at once, if the budget allows. Returns whether it did. */
const runCompetitor = async (trial: Trial): Promise<boolean> => {
  const hasScaled = () => trial.writes.includes('patch deployments/scale competitor');
  const hasDecided = () =>
    trial.server
      .peek(own('replicaholds'))
      .some(({ spec, status }) => spec.workload.name === 'competitor' && status !== undefined);
  trial.addDeployment('competitor', 1);
  trial.addPolicy('competitor', {
    mode: 'Auto',
    targets: [{ name: 'competitor', kind: 'Deployment', resourceName: 'competitor' }],
    actions: [{ name: 'scale', autoscale: { slo: SLO, minReplicas: 2, maxReplicas: 2 } }],
    safety: budgetOf(1),
  });
  await trial.wait(MARGIN_SECONDS, hasDecided);
  return hasScaled();
};

/** The action takes the last unit, and then the competitor wants it. */
const actionFirst = (...lagging: readonly string[]): Scenario => ({
  run: async (trial) => {
    trial.editPolicy({ safety: budgetOf(1) });
    await trial.fail();
    trial.operator.watch.lag(...lagging);
    const { sent } = await outcome(trial);
    return { sent, hasCompetitorScaled: await runCompetitor(trial) };
  },
  enforced: () => ({ ...SENT, hasCompetitorScaled: false }),
  ignored: { ...SENT, hasCompetitorScaled: true },
});

export const budgetCharged = actionFirst();
export const budgetRaceWon = actionFirst('healingactions', 'replicaholds', 'quorumgroups');

/** The competitor takes the last unit just before the action is due, and the watch does not show that yet. */
export const budgetRaceLost: Scenario = {
  run: async (trial) => {
    const lead = Math.max(0, (await controlOf(trial.fixture)).seconds - 20);
    trial.editPolicy({ safety: budgetOf(1) });
    if (lead > 0) await trial.fail();
    await trial.wait(lead);
    trial.operator.watch.lag('replicaholds');
    const hasCompetitorScaled = await runCompetitor(trial);
    if (lead === 0) await trial.fail();
    return { hasCompetitorScaled, ...(await outcome(trial, lead)) };
  },
  enforced: () => ({ hasCompetitorScaled: true, sent: 0, reason: 'BudgetExhausted' }),
  ignored: { hasCompetitorScaled: true, ...SENT },
};

export const tooFewHealthy = obstacle('MinHealthy', (trial) =>
  trial.editPolicy({ safety: { minHealthy: 5 } }),
);

export const storm = obstacle('StormActive', (trial) => {
  if (trial.world.startStorm !== undefined) return trial.world.startStorm();
  const sick = trial.addDeployment('sick', 4);
  for (const { metadata } of sick.pods()) sick.setReady(metadata.name, false);
  const target = { name: 'sick', kind: 'Deployment', resourceName: 'sick' };
  trial.editPolicy({ targets: [...trial.policy.spec.targets, target] });
});

interface Earlier {
  readonly policyUid: string;
  readonly cause?: { readonly type: string };
  readonly workload: { readonly kind: string; readonly name: string; readonly uid: string };
  /** Over the status of an action whose change was just sent. */
  readonly status?: object;
}

/** Stores a HealingAction whose replacement never comes. Limits count resizes apart, so a resize meets a resize. */
const addHealingAction = async (trial: Trial, earlier: Earlier, like = restart): Promise<void> => {
  const { record } = await controlOf(like);
  const { namespace } = trial.fixture.workload;
  const now = new Date(trial.world.model.clock.wallMs()).toISOString();
  const pods = trial.server.peek(PODS).map(({ metadata }) => metadata);
  const pod = pods.find(({ name }) => name.startsWith('other-'));
  trial.server.put(own('healingactions'), {
    ...record,
    metadata: { name: 'earlier', namespace },
    spec: {
      ...record.spec,
      incidentRef: { name: 'earlier' },
      cause: { ...record.spec.cause, ...earlier.cause },
      policyRef: { ...record.spec.policyRef, uid: earlier.policyUid },
      workload: { apiVersion: 'apps/v1', ...earlier.workload },
      target: {
        ...record.spec.target,
        namespace,
        name: pod?.name ?? 'gone',
        uid: pod?.uid ?? 'gone',
      },
      peersBefore: pods.map(({ uid }) => uid),
      limits: { ...record.spec.limits, timeout: '1h', settle: '1h' },
    },
    status: { phase: 'Settling', admittedAt: now, actedAt: now, doneAt: [now], ...earlier.status },
  });
};

const ownWorkload = ({ fixture, workload }: Trial) => ({
  kind: fixture.workload.kind,
  name: fixture.workload.name,
  uid: workload.metadata.uid,
});
const alike = ({ fixture }: Trial) => (fixture === resize ? resize : restart);

export const concurrencyReached = obstacle('BudgetExhausted', (trial) => {
  trial.editPolicy({ safety: { maxConcurrent: 1, cooldown: { perAction: '0s' } } });
  const workload = { kind: 'Deployment', name: 'other', uid: trial.addDeployment('other', 1).uid };
  return addHealingAction(trial, { policyUid: trial.policy.metadata.uid, workload }, alike(trial));
});

export const breakerOpen = obstacle('BreakerOpen', (trial) => {
  trial.editPolicy({ safety: { breaker: { failures: 1 } } });
  const finishedAt = new Date(trial.world.model.clock.wallMs()).toISOString();
  const status = { phase: 'Failed', reason: 'Ineffective', finishedAt };
  const earlier = { policyUid: trial.policy.metadata.uid, workload: ownWorkload(trial), status };
  return addHealingAction(
    trial,
    earlier,
    [rollback, revert].includes(trial.fixture) ? trial.fixture : alike(trial),
  );
});

export const restartRunning = obstacle(
  { usual: 'TargetBusy', restart: 'Cooldown', revert: 'Cooldown', rollback: 'Cooldown' },
  // One for the same leak would show in the Incident instead of the refusal.
  (trial) =>
    addHealingAction(trial, {
      policyUid: 'another',
      workload: ownWorkload(trial),
      cause: { type: 'ErrorRate' },
    }),
);
