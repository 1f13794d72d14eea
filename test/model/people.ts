// SPDX-License-Identifier: Apache-2.0
/** People who approve, on a modelled API server, and the admission policy that proves who they are. */

import type { Clock } from '../../src/base/domain/runtime/clock.ts';
import {
  admissionPlace,
  admissionSpecs,
  PROPAGATION_MS,
  permissionPolicies,
  proposerPolicy,
} from '../../src/control/change/approval/admission-policy.ts';
import { waiverPolicy } from '../../src/control/change/approval/waiver-policy.ts';
import type { ExecutionPorts } from '../../src/control/healing/execute/executor-ports.ts';
import { requestOf } from '../../src/kubernetes/objects/approval-request.ts';
import type { ModelApiServer, ModelObject } from '../../src/offline/simulate/api-server.ts';

const GROUP = 'admissionregistration.k8s.io';
/** Where approvals live. */
export const APPROVALS = { group: 'homeostat.dev', resource: 'healingapprovals' } as const;
const ADMISSION = { group: GROUP, resource: 'validatingadmissionpolicies' } as const;
export const BINDINGS = { group: GROUP, resource: 'validatingadmissionpolicybindings' } as const;
/** Which policy the modelled operator looks for. */
export const PLACE = admissionPlace('homeostat-system', 'homeostat');

/** Installs policy and binding as the chart does; `change` goes over the spec of the policy. */
export const installAdmission = (server: ModelApiServer, change: object = {}): void => {
  const { policy, binding } = admissionSpecs(PLACE);
  const metadata = { name: PLACE.name };
  server.put(ADMISSION, { metadata, spec: { ...policy, ...change } });
  server.put(BINDINGS, { metadata, spec: binding });
};

/** Installs the admission policy on waivers just long enough ago to have checked a policy that is stored now. */
export const installWaivers = (server: ModelApiServer): void => {
  const { place, specs } = waiverPolicy(PLACE);
  for (const [kind, spec] of [
    [ADMISSION, specs.policy],
    [BINDINGS, specs.binding],
  ] as const) {
    // Changed in place: a second write would shift every later resource version.
    const { metadata } = server.put(kind, { metadata: { name: place.name }, spec });
    const createdMs = Date.parse(metadata.creationTimestamp) - PROPAGATION_MS;
    Object.assign(metadata, { creationTimestamp: new Date(createdMs).toISOString() });
  }
};

export const installProposers = (server: ModelApiServer): void => {
  const { place, specs } = proposerPolicy(PLACE);
  server.put(ADMISSION, { metadata: { name: place.name }, spec: specs.policy });
  server.put(BINDINGS, { metadata: { name: place.name }, spec: specs.binding });
};

export const SECRETS = { group: '', resource: 'secrets' } as const;
export const REVERT_SECRET = { namespace: 'homeostat-system', name: 'homeostat-revert' } as const;

/** Installs what the chart does with `revert.enabled`. That of 81d9290 had only the first of the admission policies. */
export const installRevert = (server: ModelApiServer, admissionPolicies = 2): void => {
  for (const { place, specs } of Object.values(permissionPolicies(PLACE)).slice(
    0,
    admissionPolicies,
  )) {
    server.put(ADMISSION, { metadata: { name: place.name }, spec: specs.policy });
    server.put(BINDINGS, { metadata: { name: place.name }, spec: specs.binding });
  }
  server.put(SECRETS, { metadata: REVERT_SECRET });
};

/** Returns the option that the chart sets with it. */
export const revertOption = (server: Pick<ModelApiServer, 'all'>) => ({
  revertSecret: server.all(SECRETS).find(({ metadata }) => metadata.name === REVERT_SECRET.name)
    ?.metadata.name,
});

/** What is said, apart from the usual: alice approves the pending request of this record. */
export interface Saying {
  readonly decision?: 'Approve' | 'Reject';
  readonly uid?: string;
  readonly reason?: string;
  /** `null`: it names no request, as earlier versions made them. */
  readonly request?: string | null;
}

/** Tells an executor of new approvals, as the watches do. */
export const approvalsChangedOn =
  (server: ModelApiServer): NonNullable<ExecutionPorts['approvalsChanged']> =>
  (_namespace, signal) =>
    new Promise((resolve) => {
      signal.addEventListener('abort', () => resolve());
      server.onChange(({ resource }) => {
        if (resource === APPROVALS.resource) resolve();
      });
    });

/** Lets alice approve every record that waits, a few seconds after it was asked for. */
export const approveAll = (server: ModelApiServer, clock: Pick<Clock, 'sleep'>): void => {
  const seen = new Set<string>();
  server.onChange(({ resource, object }) => {
    const { uid } = object.metadata;
    if (resource !== 'healingactions' || object.status?.phase !== 'AwaitingApproval') return;
    if (seen.has(uid)) return;
    seen.add(uid);
    void clock.sleep(5_000).then(() => say(server, object));
  });
};

/** Says something to a record; returns the name of the approval. */
export const say = (server: ModelApiServer, record: ModelObject, saying: Saying = {}): string => {
  const { namespace = '', name, uid } = record.metadata;
  const latest = ['replicaholds', 'quorumgroups']
    .flatMap((resource) => server.peek({ group: APPROVALS.group, resource }))
    .find(({ metadata }) => metadata.uid === uid);
  // The ID does not depend on the kind.
  const { id: pending, objects } = requestOf('quorumgroup', latest ?? record);
  const { decision = 'Approve', reason, request = pending } = saying;
  const approval = `approve-${server.peek(APPROVALS).length}`;
  const actionRef = { name, uid: saying.uid ?? uid };
  server.put(APPROVALS, {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingApproval',
    metadata: { name: approval, namespace },
    spec: {
      actionRef,
      ...(request === null ? {} : { request }),
      ...(objects && { objects }),
      decision,
      approver: 'alice',
      ...(reason === undefined ? {} : { reason }),
    },
  });
  return approval;
};
