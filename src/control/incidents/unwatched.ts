// SPDX-License-Identifier: Apache-2.0
/**
 * Resolves Incidents that nothing else would update: an open one about a container whose policy is deleted, and
 * an Escalated one whose policy, trigger or workload is gone. Otherwise their alerts would fire until they expire.
 */

import { type Incident, NOT_WATCHED } from '../../api/incident.ts';
import { CLUSTER_POLICY, policyUidOf } from '../../api/policy-ref.ts';
import { GROUP, VERSION } from '../../api/scalars.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import { deferralOf, isOpen, isSuspending } from '../../kubernetes/objects/healing-action.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { readList, readObject } from '../gather/reads.ts';
import type { IncidentPorts } from './ports.ts';
import { isHandedOver } from './status.ts';
import { IncidentWriter } from './writer.ts';

/** The uids of all policy objects, including those that are invalid: a typo is no deletion. */
export const policyUidsOf = (state: ClusterState): ReadonlySet<string> =>
  new Set(
    [...state.policies(), ...state.clusterPolicies(), ...state.invalidPolicies()].map(
      ({ metadata }) => metadata.uid,
    ),
  );

/**
 * A watch that has not synced shows no policy either, and a resolved Incident is never healed, so a live read decides.
 */
const isPolicyDeleted = async (
  ports: ControllerPorts,
  { metadata, spec }: Incident,
): Promise<boolean> => {
  const { kind, name, uid } = spec.policyRef;
  const place = { group: GROUP, version: VERSION };
  const read =
    kind === CLUSTER_POLICY
      ? await readList(ports, { ...place, resource: 'clusterhealingpolicies' })
      : await readObject(ports, {
          ...place,
          resource: 'healingpolicies',
          namespace: metadata.namespace,
          name,
        });
  return (
    read.kind === 'known' &&
    [read.value].flat().every((each) => textAt(each, 'metadata', 'uid') !== uid)
  );
};

/** Lists the tasks that resolve such Incidents. */
export const unwatchedTasks = (ports: ControllerPorts & IncidentPorts): readonly Task[] => {
  const { state } = ports;
  const unresolved = state
    .incidents()
    .filter(({ spec, status }) =>
      spec.since === undefined ? status?.state !== 'Resolved' : isHandedOver(status),
    );
  if (unresolved.length === 0) return [];
  const uids = policyUidsOf(state);
  const policies = new Map(state.policies().map((each) => [each.metadata.uid, each]));
  const acting = new Set(
    state
      .actions()
      .filter((each) => (isOpen(each) && !deferralOf(each)) || isSuspending(each))
      .map(({ metadata, spec }) => `${metadata.namespace}/${spec.incidentRef.name}`),
  );
  const whatIsGone = (incident: Incident): string | null => {
    const { metadata, spec, status } = incident;
    if (acting.has(`${metadata.namespace}/${metadata.name}`)) return null;
    if (!uids.has(spec.policyRef.uid)) return `policy ${spec.policyRef.name} was deleted`;
    if (status?.state !== 'Escalated') return null;
    const triggers = policies.get(policyUidOf(incident))?.spec.triggers;
    if (triggers?.every(({ name }) => name !== spec.trigger))
      return `trigger ${spec.trigger} was removed from the policy`;
    const { kind, name, uid } = spec.subject.workload;
    const exists =
      state.podsOf(uid).length > 0 ||
      state.allWorkloads(metadata.namespace).some(({ ref }) => ref.uid === uid);
    return exists ? null : `${kind} ${name} was deleted`;
  };
  return unresolved.flatMap((incident) => {
    const { metadata, status } = incident;
    const message = whatIsGone(incident);
    if (message === null || status === undefined) return [];
    const ended = { state: 'Resolved', reason: NOT_WATCHED, message } as const;
    const run = async (): Promise<void> => {
      if (uids.has(incident.spec.policyRef.uid) || (await isPolicyDeleted(ports, incident)))
        await new IncidentWriter(ports).report(incident, ended);
    };
    return [{ namespace: metadata.namespace, run }];
  });
};
