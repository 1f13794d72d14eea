// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { gatherSurroundings } from '../../../../../../src/control/healing/execute/gather/surroundings.ts';
import { ModelApiServer } from '../../../../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../../../../src/offline/simulate/virtual-clock.ts';
import { FaultPort } from '../../../../../model/fault-port.ts';
import { pod } from '../../../safety/valid-input.ts';

const target = { ...pod, claims: ['data', 'gone'] };
const named = (name: string) => ({ metadata: { name, namespace: 'shop' } });

const read = (refusedResource = '') => {
  const clock = new VirtualClock();
  const server = new ModelApiServer(clock);
  const services = { group: '', resource: 'services' };
  server.put(services, { ...named('web'), spec: { selector: { app: 'web' } } });
  server.put(services, { ...named('outside'), spec: {} });
  server.put(
    { group: 'networking.k8s.io', resource: 'networkpolicies' },
    { ...named('all'), spec: { podSelector: {} } },
  );
  const budgets = { group: 'policy', resource: 'poddisruptionbudgets' };
  const spec = { selector: { matchLabels: { app: 'web' } } };
  server.put(budgets, { ...named('met'), spec, status: { currentHealthy: 1, desiredHealthy: 1 } });
  server.put(budgets, {
    ...named('short'),
    spec,
    status: { currentHealthy: 0, desiredHealthy: 1 },
  });
  server.put(budgets, {
    ...named('lost'),
    spec,
    status: { conditions: [{ type: 'DisruptionAllowed', reason: 'SyncFailed' }] },
  });
  server.put(budgets, { ...named('none'), spec: {} });
  server.put(
    { group: '', resource: 'persistentvolumeclaims' },
    { ...named('data'), spec: { accessModes: ['ReadWriteOnce'] } },
  );
  const cluster = new FaultPort(server.portFor('operator'), ({ request }) =>
    request.resource === refusedResource ? { kind: 'refuse', status: 403 } : null,
  );
  return gatherSurroundings({ cluster, clock }, target);
};

describe('what is around a pod', () => {
  it('is what selects pods in its namespace, and its own volume claims', async () => {
    const found = await read();
    if (found.kind === 'unknown') throw new Error(found.missing);
    const { selecting, claims } = found.value;
    expect(selecting.map(({ kind, name, isMet }) => `${kind} ${name} ${isMet}`)).toEqual([
      'Service web true',
      'NetworkPolicy all true',
      'PodDisruptionBudget met true',
      'PodDisruptionBudget short false',
      'PodDisruptionBudget lost false',
    ]);
    expect(claims).toEqual({ data: ['ReadWriteOnce'], gone: [] });
  });

  it.each(['services', 'networkpolicies', 'poddisruptionbudgets', 'persistentvolumeclaims'])(
    'is not known when %s cannot be read',
    async (resource) => {
      expect(await read(resource)).toMatchObject({
        kind: 'unknown',
        missing: expect.stringContaining(resource),
      });
    },
  );
});
