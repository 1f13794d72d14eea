// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { unwatchedTasks } from '../../../../src/control/incidents/unwatched.ts';
import type { ClusterState } from '../../../../src/kubernetes/cache/cluster-state.ts';
import { watchedState } from '../../../../src/offline/backtest/watched-state.ts';
import type { LoopPorts } from '../../../../src/operator/manager/ports.ts';
import { INCIDENTS, Night, POLICIES, POLICY } from '../../../model/night.ts';
import { silentLog } from '../../../rig/silent-log.ts';

const DEPLOYMENTS = { group: 'apps', resource: 'deployments' };
const WEB = { name: 'web', namespace: 'shop', uid: 'web' };

type Change = (night: Night, state: ClusterState) => unknown;
const editPolicy =
  (change: object): Change =>
  ({ server }) =>
    server.update(POLICIES, POLICY, ({ spec }) => Object.assign(spec, change));

it.each<[string, Change, string[]]>([
  ['nothing is gone', () => undefined, []],
  ['the policy is deleted', ({ server }) => server.remove(POLICIES, POLICY), ['open', 'escalated']],
  ['the policy is invalid', editPolicy({ mode: 'Atuo' }), []],
  ['the watch lacks the policy', (_, state) => Object.assign(state, { policies: () => [] }), []],
  ['the trigger is gone', editPolicy({ triggers: [{ name: 'b', memoryLeak: {} }] }), ['escalated']],
  ['the workload is deleted', ({ server }) => server.remove(DEPLOYMENTS, WEB), ['escalated']],
])('resolves the right Incidents when %s', async (_, change, expected) => {
  const night = new Night();
  night.stop();
  const { server, clock } = night;
  server.put(DEPLOYMENTS, { apiVersion: 'apps/v1', kind: 'Deployment', metadata: WEB, spec: {} });
  night.open('open');
  night.close('escalated', 'Escalated');
  const state = watchedState(server);
  change(night, state);
  const ports = {
    state,
    clock,
    log: silentLog,
    cluster: server.portFor('operator'),
    events: { emit: () => undefined },
  } as unknown as LoopPorts;
  for (const { run } of unwatchedTasks(ports)) await run();
  const resolved = server.peek(INCIDENTS).filter(({ status }) => status.state === 'Resolved');
  expect(resolved.map(({ metadata }) => metadata.name).toSorted()).toEqual(expected.toSorted());
});
