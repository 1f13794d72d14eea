// SPDX-License-Identifier: Apache-2.0
// The policy of a group, and what the operator says and writes.
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { QuorumGroupStatus } from '../../../../src/api/quorum-group.ts';
import { requestOf } from '../../../../src/kubernetes/objects/approval-request.ts';
import { NAMESPACE } from '../../../chart/helm.ts';
import type { AuditEvent } from '../../control-plane/audit.ts';
import { waitFor } from '../../control-plane/wait-for.ts';
import { runOrThrow } from '../../toolchain/run-command.ts';
import type { Group } from './group.ts';
import type { DatabaseLab } from './lab.ts';
import { type Pod, signalPod } from './pods.ts';

type Watched = Pick<Group, 'pods'>;

const apiOf = ({ pods }: Watched) => `/apis/homeostat.dev/v1alpha1/namespaces/${pods.namespace}`;

/** Creates a policy in Auto with every trigger and action for the database, and the default guards. */
export const createPolicy = (group: Group): Promise<unknown> => {
  const { pods, target } = group;
  const named = (...ids: string[]) => ids.map((id) => ({ name: id.toLowerCase(), [id]: {} }));
  return pods.lab.must('POST', `${apiOf(group)}/healingpolicies`, {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingPolicy',
    metadata: { name: pods.name },
    spec: {
      mode: 'Auto',
      targets: [{ name: 'db', kind: 'StatefulSet', resourceName: pods.name, quorum: target }],
      triggers: named('networkPartition', 'quorumLoss', 'replicationFailure'),
      actions: named('steer', 'moveLeader', target.system === 'patroni' ? 'reload' : 'fence'),
    },
  });
};

export const deletePolicy = (group: Group): Promise<unknown> =>
  group.pods.lab.request('DELETE', `${apiOf(group)}/healingpolicies/${group.pods.name}`);

export type Said = Partial<QuorumGroupStatus>;

/** Reads the QuorumGroup's status; empty while there is none. */
export const saidOf = async (group: Watched): Promise<Said> => {
  const { lab, name } = group.pods;
  const path = `${apiOf(group)}/quorumgroups/${name}`;
  const { status, body } = await lab.request<{ status?: Said }>('GET', path);
  return status === 200 ? (body.status ?? {}) : {};
};

export const untilSaid = (group: Watched, what: string, holds: (said: Said) => unknown) =>
  waitFor(what, async () => {
    const said = await saidOf(group);
    if (holds(said)) return said;
    throw new Error(JSON.stringify(said));
  });

/** Waits for a request, and approves it as a user does. */
export const approve = async (group: Group): Promise<void> => {
  const { lab, name, namespace } = group.pods;
  await untilSaid(group, 'the operator asks', (said) => said.approval);
  const { id } = requestOf(
    'quorumgroup',
    await lab.must('GET', `${apiOf(group)}/quorumgroups/${name}`),
  );
  await runOrThrow(process.execPath, [
    join(import.meta.dirname, '../../../../src/cli/main.ts'),
    ...`approve quorumgroup/${name} -n ${namespace} --request ${id}`.split(' '),
    `--kubeconfig=${lab.address.kubeconfigPath}`,
  ]);
};

export const incidentsOf = async (group: Watched): Promise<readonly object[]> =>
  (await group.pods.lab.must<{ items: object[] }>('GET', `${apiOf(group)}/incidents`)).items;

/** Ends the operator's process as a crash does; the kubelet starts the next. */
export const killOperator = (lab: DatabaseLab): Promise<unknown> =>
  waitFor('the operator runs', async () => {
    const path = `/api/v1/namespaces/${NAMESPACE}/pods?fieldSelector=status.phase=Running`;
    const { items } = await lab.must<{ items: Pod[] }>('GET', path);
    signalPod(items[0]!, /main\.mjs/, 'SIGKILL');
    return true;
  });

/** Lists, from the audit log, what the operator has tried to write in a group's namespace, other than its reports. */
export const clusterWrites = async ({ pods }: Watched): Promise<readonly string[]> => {
  const user = `"username":"system:serviceaccount:${NAMESPACE}:homeostat"`;
  const writes: string[] = [];
  for await (const line of createInterface(createReadStream(pods.lab.address.auditPath))) {
    if (!line.includes(`/namespaces/${pods.namespace}/`) || !line.includes(user)) continue;
    const { verb, objectRef, requestURI } = JSON.parse(line) as AuditEvent;
    const isReport = objectRef?.apiGroup === 'homeostat.dev' || objectRef?.resource === 'events';
    if (isReport || requestURI.includes('dryRun')) continue;
    writes.push([verb, objectRef?.resource, objectRef?.subresource ?? []].flat().join(' '));
  }
  return writes;
};
