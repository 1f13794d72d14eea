// SPDX-License-Identifier: Apache-2.0
// A leak in the program, which every container run has: one Incident, exact counts, and a true ending.
import { afterEach, describe, expect, it } from 'vitest';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld } from '../../model/loop-world.ts';
import { installAdmission } from '../../model/people.ts';

const MINUTE = 60_000;
const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' };

describe('a leak in the program', () => {
  let world: LoopWorld;
  /** The states that Incidents were in, with their outcomes. */
  let states: string[];
  afterEach(() => world.stop());

  const open = (mode: string, replicas = 1): void => {
    world = new LoopWorld({ policy: { mode }, replicas, sampleMs: 1_000, roundMs: 2_000 });
    installAdmission(world.server);
    world.programLeak = () => 1.2;
    states = [];
  };
  const status = () => world.all('incidents')[0]?.status;
  const pods = () => world.web.pods() as [ModelObject, ...ModelObject[]];
  const kills = (): number =>
    pods().reduce((sum, pod) => sum + pod.status.containerStatuses[0].restartCount, 0);
  const until = async (holds: () => boolean): Promise<void> => {
    const noting = (): boolean => {
      const state = [status()?.state, status()?.outcome].filter(Boolean).join(' ');
      if (state !== '' && state !== states.at(-1)) states.push(state);
      return holds();
    };
    expect(await world.clock.until(noting, 20 * MINUTE), JSON.stringify(status())).toBe(true);
  };
  const resolved = async () => {
    await until(() => status()?.state === 'Resolved');
    expect(world.all('incidents')).toHaveLength(1);
    return status();
  };

  it('counts the kills of all pods across operator restarts, until a release fixes it', async () => {
    open('Observe', 2);
    for (const count of [2, 4]) {
      await until(() => kills() >= count);
      await world.restart();
    }
    await until(() => status()?.occurrences.count === 6);
    expect(status()?.occurrences).toMatchObject({ pods: 2, oomKills: 4, crashes: 0 });
    world.programLeak = () => 0;
    world.web.rollOut();
    const { evidence, occurrences } = await resolved();
    expect(states).toEqual(['Open', 'Resolved FixedBySomeone']);
    expect([evidence[0].classification, occurrences.replacements]).toEqual(['leak', 0]);
  });

  it('is not over after a kill, but when a later run has outlived it', async () => {
    open('Approve');
    await until(() => kills() === 1);
    const killedMs = world.clock.wallMs();
    world.programLeak = () => 0;
    const { closedAt, occurrences } = await resolved();
    expect(states).toEqual(['Open', 'Resolved GoneByItself']);
    expect(Date.parse(closedAt) - killedMs).toBeGreaterThan(160_000);
    expect(occurrences.oomKills).toBe(1);
  });

  // The next operator has no checkpoint here, so it needs 18 s to lead and 36 s of samples for a verdict. At the faster
  // rate the pod has 53 s left, and is saved only by a HealingAction that the first operator has recorded.
  it.each([
    { when: 'after', mibPerSecond: 1.2, recorded: 2 },
    { when: 'before', mibPerSecond: 0.9, recorded: 1 },
  ])(
    'is healed again and again under one Incident, which needs a code fix from the first return on, if the operator dies $when it records the second restart',
    async ({ mibPerSecond, recorded }) => {
      open('Auto');
      world.programLeak = () => mibPerSecond;
      await until(() => status()?.needsCodeFixSince !== undefined);
      const { needsCodeFixSince } = status() ?? {};
      // The Incident is written first, while the restart still waits for the pod's logs.
      await until(() => world.all('healingactions').length === recorded);
      expect(states).toContain('Resolved Healed');
      states = [];
      await world.restart();
      await until(() => status()?.occurrences.replacements === 3);
      expect(world.evicted()).toHaveLength(3);
      expect(world.all('incidents')).toHaveLength(1);
      expect(states.filter((state) => state.startsWith('Resolved'))).toEqual([]);
      expect(status()).toMatchObject({ needsCodeFixSince, occurrences: { oomKills: 0 } });
    },
  );

  it('is counted and shown although each pod is evicted before the next report', async () => {
    const policy = {
      targets: [{ name: 'web', kind: 'StatefulSet', resourceName: 'web' }],
      actions: [{ name: 'restart', restart: { stateful: 'Allow' }, timeout: '60s', settle: '30s' }],
    };
    world = new LoopWorld({ policy, kind: 'StatefulSet', sampleMs: 1_000, roundMs: 5_000 });
    states = [];
    for (const [at, pod] of pods().slice(0, 2).entries()) {
      world.leak(pod);
      await until(() => world.evicted().length > at && status()?.state === 'Resolved');
    }
    expect(await resolved()).toMatchObject({
      outcome: 'Healed',
      evidence: [{ classification: 'leak' }],
      occurrences: { count: 2, pods: 2, replacements: 2 },
    });
  });

  it('says that the replacement came after a kill', async () => {
    open('Observe');
    await until(() => kills() === 1);
    const [leaking] = pods();
    world.programLeak = (uid) => (uid === leaking.metadata.uid ? 1.2 : 0);
    const policies = { ...INCIDENTS, resource: 'healingpolicies' };
    world.server.update(policies, { namespace: 'shop', name: 'web-leaks' }, ({ spec }) => {
      spec.mode = 'Auto';
    });
    expect(await resolved()).toMatchObject({
      outcome: 'Healed',
      occurrences: { replacements: 1, replacementsAfterKill: 1 },
    });
  });

  it('does not claim a pod that somebody else deleted', async () => {
    open('DryRun');
    await until(() => status()?.reason === 'DryRunPassed');
    world.programLeak = () => 0;
    world.server.remove(PODS, pods()[0].metadata);
    expect(await resolved()).toMatchObject({ outcome: 'FixedBySomeone', reason: 'SubjectGone' });
  });

  it('reopens the Incident that an earlier release resolved while its pod went on leaking', async () => {
    open('Approve');
    await until(() => status()?.reason === 'AwaitingApproval');
    const [first] = structuredClone(world.all('incidents')) as [ModelObject];
    const { openedAt } = first.status;
    const stored = { state: 'Resolved', reason: 'SignalCleared', openedAt, closedAt: openedAt };
    world.operator.kill();
    world.server.put(INCIDENTS, { ...first, status: stored });
    await world.restart();
    await until(() => world.all('incidents').some((each) => each.status?.occurrences));
    expect(world.all('incidents')).toMatchObject([{ status: { reason: 'AwaitingApproval' } }]);
  });

  it('merges the Incidents that an earlier release opened for each pod, and keeps their requests', async () => {
    open('Approve', 2);
    await until(() => world.all('healingactions').length === 2 && status() !== undefined);
    const [first] = structuredClone(world.all('incidents')) as [ModelObject];
    const { state, reason, openedAt, evidence } = first.status;
    const stored = { state, reason, openedAt, evidence };
    world.operator.kill();
    world.server.put(INCIDENTS, { ...first, status: stored });
    const metadata = { namespace: 'shop', name: 'z-second' };
    world.server.put(INCIDENTS, { ...first, metadata, status: stored });
    await world.restart();
    await until(() => world.server.find(INCIDENTS, metadata)?.status.outcome === 'Merged');
    expect(world.server.find(INCIDENTS, metadata)?.status.foldedInto).toBe(
      `shop/${first.metadata.name}`,
    );
    expect(status()).toMatchObject({ reason: 'AwaitingApproval', openedAt });
    expect(world.all('healingactions')).toHaveLength(2);
  });
});
