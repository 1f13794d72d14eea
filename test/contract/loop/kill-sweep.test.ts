// SPDX-License-Identifier: Apache-2.0
// Kills the operator before and after every write of a fault-free run, incidents and policies included.
// Whatever was lost, the pod is evicted once, the record ends once, and the incident says so. The same on
// a real API server, at the writes that matter most there: test/cluster/kill-sweep.
import { afterEach, describe, expect, it } from 'vitest';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { INDISPENSABLE, keyOf } from '../../cluster/kill-sweep/writes.ts';
import { type FaultPlan, isWrite } from '../../model/fault-port.ts';
import { atWrite } from '../../model/history.ts';
import { LoopWorld } from '../../model/loop-world.ts';

const MINUTE = 60_000;
/** Half as many samples and rounds as elsewhere: there are many worlds. */
const ECONOMY = { sampleMs: 1_000, roundMs: 1_000 };
/** The next operator must find the leak again before it may go on: a record waits so long. */
const policy = { actions: [{ name: 'restart', restart: {}, timeout: '10m', settle: '5m' }] };

const nameOf = ({ verb, resource, subresource, dryRun, body }: ApiRequest): string =>
  keyOf(
    {
      verb,
      resource: subresource === undefined ? resource : `${resource}/${subresource}`,
      query: dryRun === true ? '?dryRun=All' : '',
    },
    body,
  );

const worlds: LoopWorld[] = [];
afterEach(() => {
  for (const world of worlds.splice(0)) world.stop();
});

/** Lets a pod leak until everything about it has come to its end, with a new operator after each death. */
const heal = async (faults: FaultPlan = () => null) => {
  const world = new LoopWorld({ ...ECONOMY, policy, faults, isKilledAtLimit: false });
  worlds.push(world);
  await world.clock.advance(5_000);
  const target = world.web.pods()[0] as ModelObject;
  world.leak(target);
  const hasEnded = (): boolean => {
    const [incident] = world.all('incidents');
    const [policy] = world.all('healingpolicies');
    return (
      incident?.status?.state === 'Resolved' && policy?.status?.lastAction?.phase === 'Succeeded'
    );
  };
  await world.clock.until(() => world.isStruck || hasEnded(), 10 * MINUTE);
  const wasStruck = world.isStruck;
  if (wasStruck) await world.restart();
  await world.clock.until(hasEnded, 10 * MINUTE);
  await world.clock.advance(5_000);
  return { world, target, wasStruck };
};

const clean = await heal();
const writes = clean.world.server.audit
  .filter(({ request, user }) => user.startsWith('operator-') && isWrite(request))
  .map(({ request }) => nameOf(request));

const strikes = writes.flatMap((write, index) =>
  (['before', 'after'] as const).map((when) => ({ write, index, when })),
);

describe('an operator that is killed', () => {
  it('is struck at every write of a healing', () => {
    expect(writes).toEqual(expect.arrayContaining([...INDISPENSABLE]));
  });

  it.each(strikes)(
    '$when write $index, $write: the next one heals once',
    async ({ index, when }) => {
      const { world, target, wasStruck } = await heal(atWrite(index, { kind: 'crash', when }));
      expect(wasStruck).toBe(true);
      expect(world.evicted()).toEqual([target.metadata.name]);
      expect(
        world
          .all('healingactions')
          .map(({ spec, status }) => [spec.target.uid, status?.phase, status?.reason]),
      ).toEqual([[target.metadata.uid, 'Succeeded', 'Effective']]);
      expect(
        world
          .all('incidents')
          .map(({ spec, status }) => [spec.subject.pod?.uid, status?.state, status?.reason]),
      ).toEqual([[target.metadata.uid, 'Resolved', 'Effective']]);
    },
  );
});
