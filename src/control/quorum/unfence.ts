// SPDX-License-Identifier: Apache-2.0
/** Removes fences. It needs no policy and no watch, so it also works for a group that nobody claims, and in an uninstall. */
import { GROUPS, type QuorumGroup } from '../../api/quorum-group.ts';
import type { MemberChangeRecord } from '../../api/replication.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { writeStatus } from '../../kubernetes/client/write-status.ts';
import { observedPods } from '../../kubernetes/objects/ownership.ts';
import { parseQuorumGroup } from '../../kubernetes/objects/parse-kinds.ts';
import { listAt } from '../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../gather/reads.ts';
import type { Databases } from './adapters/databases.ts';
import { CHANGE_MS, within } from './deadline.ts';
import { ended, isOpenFence } from './decide/member-changes.ts';
import { describeGroup, readTemplate } from './replication-prober.ts';

/** What removing a fence needs. */
export interface UnfencePorts extends ReadPorts {
  readonly clock: Clock;
  readonly databases: Databases;
}

/** Removes one fence; returns why that failed, or `null`. A later pod of that name may have inherited it on its volume. */
export const unfence = async (
  ports: UnfencePorts,
  workload: Pick<WorkloadRef, 'namespace' | 'name' | 'uid'>,
  { member, target, outcome }: MemberChangeRecord,
): Promise<string | null> => {
  if (outcome === 'Simulated' || target === undefined) return null;
  const { namespace } = workload;
  const [pod, template, access] = await Promise.all([
    readObject(ports, { group: '', version: 'v1', resource: 'pods', namespace, name: member }),
    readTemplate(ports, workload),
    ports.databases.access(workload, target),
  ]);
  if (pod.kind === 'unknown') return pod.missing;
  if (template.kind === 'unknown') return template.missing;
  const pods = observedPods(pod.value === null ? [] : [pod.value]).filter(
    ({ facts }) => facts.controller?.uid === workload.uid,
  );
  if (pods.length === 0) return null;
  if (typeof access === 'string') return access;
  const adapter = ports.databases.adapters[target.system]?.(access);
  if (adapter === undefined || !('observe' in adapter)) return null;
  const group = describeGroup(ports, workload, { target, template: template.value, pods });
  const result = await within(ports.clock, CHANGE_MS, undefined, async (due) =>
    adapter.unfence?.(group, member, due),
  );
  adapter.close();
  return result === undefined || result.kind === 'ok' ? null : result.reason;
};

/** Removes all fences of a group, and returns its entries as they are afterwards. */
export const unfenceAll = (
  ports: UnfencePorts,
  workload: Pick<WorkloadRef, 'namespace' | 'name' | 'uid'>,
  entries: readonly MemberChangeRecord[],
  why: string,
): Promise<MemberChangeRecord[]> =>
  Promise.all(
    entries.map(async (entry) => {
      if (!isOpenFence(entry)) return entry;
      const failure = await unfence(ports, workload, entry);
      return failure === null
        ? ended(entry, 'Undone', why, ports.clock.wallMs())
        : { ...entry, message: `the fence could not be removed yet: ${failure}`.slice(0, 1024) };
    }),
  );

const unfenceGroup = async (ports: UnfencePorts, group: QuorumGroup): Promise<string[]> => {
  const { metadata, spec, status } = group;
  if (!status?.memberChanges?.some(isOpenFence)) return [];
  const workload = { ...spec.workload, namespace: metadata.namespace };
  const why = 'the operator was uninstalled';
  const memberChanges = await unfenceAll(ports, workload, status.memberChanges, why);
  await writeStatus(ports.cluster, GROUPS.resource, group, { ...status, memberChanges });
  return memberChanges
    .filter(isOpenFence)
    .map(({ member, message }) => `pod ${metadata.namespace}/${member}: ${message}`);
};

/** Removes the fences that any QuorumGroup records; returns what failed. */
export const removeFences = async (ports: UnfencePorts): Promise<readonly string[]> => {
  const reply = await ports.cluster.send({ verb: 'list', ...GROUPS });
  if (reply.kind === 'refused' && reply.status === 404) return [];
  if (reply.kind !== 'ok') return [reply.message];
  const groups = listAt(reply.body, 'items').flatMap((raw) => parseQuorumGroup(raw) ?? []);
  return (await Promise.all(groups.map((group) => unfenceGroup(ports, group)))).flat();
};
