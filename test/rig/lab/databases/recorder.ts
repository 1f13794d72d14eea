// SPDX-License-Identifier: Apache-2.0
// What the operator's adapters get from the members, for the tests that replay it.
import { known } from '../../../../src/base/domain/actions/fact.ts';
import type { GroupAccess } from '../../../../src/base/domain/evidence/quorum.ts';
import { createPatroniClient } from '../../../../src/control/quorum/adapters/patroni/answers.ts';
import type { ReplicatedGroup } from '../../../../src/control/quorum/adapters/replication.ts';
import { readAnswers } from '../../../../src/control/quorum/adapters/sentinel/answers.ts';
import { repeat } from './clients.ts';
import type { Group } from './group.ts';

const accessOf = ({ credentials }: Group): GroupAccess => {
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key, username = '', password } = credentials;
  return {
    ...(ca && { tls: { ca, ...(cert && key && { cert, key }) } }),
    ...(password && { login: { user: username, password } }),
  };
};

/** Hands over one frame a second until the signal aborts. */
export const recordAnswers = async (
  group: Group,
  signal: AbortSignal,
  onFrame: (frame: object) => void,
): Promise<void> => {
  const { pods, target } = group;
  const { lab, namespace, name } = pods;
  const { spec } = await lab.must<{ spec: { template: unknown } }>('GET', pods.statefulSetPath);
  const access = accessOf(group);
  const patroni = target.system === 'patroni' ? createPatroniClient(access) : undefined;
  await repeat(1000, signal, async () => {
    const members = (await pods.list()).map(({ metadata, status }) => ({
      name: metadata.name,
      host: (status.phase === 'Running' && status.podIP) || null,
      serverName: target.serverName?.replace('{pod}', metadata.name) ?? '',
      labels: metadata.labels,
      containers: [],
    }));
    const recorded = { namespace, name, target, template: spec.template, pods: members };
    const seen: ReplicatedGroup = {
      ...recorded,
      nowMs: Date.now(),
      read: async (resource, object) => {
        const { status, body } = await lab.request('GET', `${pods.core}/${resource}/${object}`);
        return known(status === 200 ? body : null, Date.now(), resource);
      },
    };
    const due = AbortSignal.timeout(1500);
    const answers = await (patroni?.readAnswers(seen, due) ?? readAnswers(seen, access, due));
    onFrame({ atMs: seen.nowMs, group: recorded, answers });
  });
  patroni?.close();
};
