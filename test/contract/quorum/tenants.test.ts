// SPDX-License-Identifier: Apache-2.0
// The quorum groups of one namespace, however many and however broken, delay none of another.
import { expect, it } from 'vitest';
import { PROBES_PER_SECOND } from '../../../src/control/quorum/controller.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import type { Fault } from '../../model/fault-port.ts';
import { QuorumWorld } from '../../model/quorum-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { ModelWorkload } from '../../model/workload.ts';

const namespace = 'crowded';
const LOSS = { triggers: [{ name: 'loss', quorumLoss: {} }] };
const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' };

/** Adds a namespace of groups that are served before that of `db`. The model of etcd answers as the first of them. */
const crowded = (groups: number): QuorumWorld => {
  const world = new QuorumWorld(1, LOSS);
  const { server, clock } = world;
  const [own] = server.peek(POLICIES);
  server.remove(POLICIES, own!.metadata);
  server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace } });
  for (let index = 0; index < groups; index += 1) {
    const kind = 'StatefulSet';
    const workload = new ModelWorkload(server, clock, {
      namespace,
      kind,
      name: index === 0 ? 'other' : `set${index}`,
      replicas: 1,
    });
    server.update({ group: '', resource: 'pods' }, workload.pods()[0]!.metadata, ({ status }) => {
      status.podIP = '198.51.100.0';
    });
  }
  const targets = [{ name: 'all', kind: 'StatefulSet', selector: {}, quorum: { system: 'etcd' } }];
  const spec = healingPolicySpecSchema.parse({ ...own!.spec, targets });
  server.put(POLICIES, { metadata: { namespace, name: 'all' }, spec });
  world.addPolicy('etcd', LOSS);
  return world;
};

it.each<Fault>([{ kind: 'hang' }, { kind: 'refuse', status: 403 }])(
  'a lost quorum gets its Incident while those of another namespace %j',
  async (fault) => {
    const world = crowded(1);
    let attempts = 0;
    world.faults = ({ request }) => {
      if (request.namespace !== namespace || request.resource !== INCIDENTS.resource) return null;
      attempts += 1;
      return fault;
    };
    const { adapter } = world.etcd;
    const { view, proveCommit } = adapter;
    const closed = { kind: 'closed', reason: 'refused' } as const;
    const unlessCrowded = <F extends typeof view | typeof proveCommit>(ask: F) =>
      ((at, signal) =>
        at.host.startsWith('198.') ? Promise.resolve(closed) : ask(at, signal)) as F;
    Object.assign(adapter, {
      view: unlessCrowded(view),
      proveCommit: unlessCrowded(proveCommit),
    });
    await world.run(15);
    expect(attempts).toBeGreaterThan(0);
    world.etcd.dead = [0];
    await world.run(12);
    expect(world.server.peek(INCIDENTS)).toMatchObject([
      { metadata: { namespace: 'db' }, status: { state: 'Open' } },
    ]);
  },
);

it('a namespace with many groups whose writes are refused has a limit, and another keeps its pace', async () => {
  const world = crowded(3 * PROBES_PER_SECOND);
  let requests = 0;
  world.faults = ({ request }) => {
    if (request.namespace !== namespace || request.resource !== 'quorumgroups') return null;
    requests += 1;
    return { kind: 'refuse', status: 403 };
  };
  await world.run(10);
  expect(requests).toBeGreaterThan(3 * PROBES_PER_SECOND);
  expect(requests).toBeLessThanOrEqual(10 * PROBES_PER_SECOND + 1);
  expect(world.status.verdict).toBe('Healthy');
});
