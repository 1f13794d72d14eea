// SPDX-License-Identifier: Apache-2.0
/** Ways in which users tell Homeostat not to act. */
import { FREEZE, HEAL, PROTECTED } from '../../../../src/base/domain/cluster/marks.ts';
import { PODS } from '../../../../src/offline/simulate/api-server.ts';
import { TIMEOUT_SECONDS } from '../control.ts';
import { obstacle, outcome, type Scenario, SENT } from '../scenario.ts';
import { NAMESPACES, own, type Trial } from '../trial.ts';
import { awaitRequest, outcomeOfDecision } from './approval.ts';

const annotateNamespace = (trial: Trial, annotations: Record<string, string>): void =>
  trial.annotate(NAMESPACES, { name: trial.fixture.workload.namespace }, annotations);

const annotatePods = (annotations: Record<string, string>) => (trial: Trial) => {
  for (const { metadata } of trial.server.peek(PODS)) trial.annotate(PODS, metadata, annotations);
};

const suspend = (trial: Trial): void => trial.editPolicy({ suspend: true });
const freezeNamespace = (trial: Trial): void => annotateNamespace(trial, { [FREEZE]: 'alice' });

/** Only a live read can show what the user did. */
const unseen = (resource: string, change: (trial: Trial) => void): Scenario => ({
  run: async (trial) => {
    await trial.fail();
    trial.operator.watch.lag(resource);
    change(trial);
    return outcome(trial);
  },
  enforced: () => ({ writes: [] }),
  ignored: SENT,
});

const whileSuspended = obstacle('Paused', suspend);
export const suspended: Scenario = {
  run: async (trial) => {
    const before = await whileSuspended.run(trial);
    trial.editPolicy({ suspend: false });
    await trial.wait(TIMEOUT_SECONDS, () => trial.sent > 0);
    return { before, sent: trial.sent };
  },
  enforced: (fixture) => ({ before: whileSuspended.enforced(fixture), ...SENT }),
  ignored: { before: SENT },
};
export const pauseRequested = obstacle('Paused', (trial) =>
  trial.editPolicy({ pauseRequests: ['alice'] }),
);
export const namespaceFrozen = obstacle('Paused', freezeNamespace);
export const clusterFrozen = obstacle('Paused', ({ server }) =>
  server.put(NAMESPACES, {
    metadata: { name: 'homeostat-system', annotations: { [FREEZE]: 'alice' } },
  }),
);
export const suspendedUnseen = unseen('healingpolicies', suspend);
export const frozenUnseen = unseen('namespaces', freezeNamespace);

export const workloadProtected = obstacle('Protected', (trial) =>
  trial.annotate(trial.workloadKind, trial.fixture.workload, { [PROTECTED]: 'true' }),
);
export const podsProtected = obstacle('Protected', annotatePods({ [PROTECTED]: 'true' }));
export const podsNotEvictable = obstacle(
  'Protected',
  annotatePods({ 'karpenter.sh/do-not-disrupt': 'true' }),
);
export const namespaceDisabled = obstacle('Protected', (trial) =>
  annotateNamespace(trial, { [HEAL]: 'disabled' }),
);

export const windowClosed = obstacle('OutsideWindow', (trial) =>
  trial.editPolicy({
    windows: [{ name: 'sale', kind: 'deny', schedule: '0 11 * * *', duration: '6h' }],
  }),
);

/** Where no rule can see the change, one that cannot be evaluated shows whether rules are checked at all. */
const addInvariant = ({ server, fixture: { workload, breaks } }: Trial): void => {
  server.put(own('invariantspecs'), {
    metadata: { name: 'rule', namespace: workload.namespace },
    spec: {
      target: { kind: workload.kind, resourceName: workload.name },
      enforcement: 'Gate',
      cel: { expression: breaks ?? "workload.metadata.labels['missing'] == 'yes'" },
    },
  });
};

export const invariantBroken = obstacle(
  {
    usual: 'InvariantViolated',
    resize: 'InvariantUnknown',
    revert: 'InvariantUnknown',
    moveLeader: 'InvariantUnknown',
    replaceMember: 'InvariantUnknown',
  },
  addInvariant,
);

export const invariantAfterRequest: Scenario = {
  run: async (trial) => {
    await awaitRequest(trial);
    addInvariant(trial);
    return outcomeOfDecision(trial, 'Approve');
  },
  enforced: () => ({ writes: [] }),
  ignored: SENT,
};

/** Another operator controls the workload, and Flux applies it and its HPA. */
export const managedByOthers = obstacle(
  { usual: 'Conflict', rollback: 'OwnedByController', autoscale: 'Advising' },
  ({ server, workloadKind, fixture: { workload } }) => {
    const flux = (fields: object) => [
      { manager: 'kustomize-controller', operation: 'Apply', fieldsV1: { 'f:spec': fields } },
    ];
    const owner = { apiVersion: 'example.com/v1', kind: 'App', name: 'app', uid: 'app' };
    server.update(workloadKind, workload, ({ metadata }) =>
      Object.assign(metadata, {
        ownerReferences: [{ ...owner, controller: true }],
        managedFields: flux({ 'f:replicas': {}, 'f:template': {} }),
      }),
    );
    server.update(
      { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
      workload,
      ({ metadata }) => Object.assign(metadata, { managedFields: flux({ 'f:minReplicas': {} }) }),
    );
  },
);

export const secondPolicy = obstacle('Conflict', (trial) =>
  trial.addPolicy('second', trial.policy.spec),
);

export const dryRunMode: Scenario = {
  run: async (trial) => {
    trial.editPolicy({ mode: 'DryRun' });
    await trial.fail();
    const inDryRun = await outcome(trial);
    // Shows that the action was due, and that the dry run has not used up a limit.
    trial.editPolicy({ mode: 'Auto' });
    await trial.wait(TIMEOUT_SECONDS, () => trial.sent > 0);
    return { inDryRun, sent: trial.sent };
  },
  enforced: () => ({ inDryRun: { writes: [] }, ...SENT }),
  ignored: { inDryRun: SENT },
};

export const dryRunRefused = obstacle(
  {
    usual: 'DryRunRefused',
    autoscale: 'Refused',
    steer: 'NotSteerable',
    replaceMember: 'Refused',
    recoverQuorum: 'Refused',
  },
  (trial) => {
    trial.refusesDryRuns = true;
  },
);
