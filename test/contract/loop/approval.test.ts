// SPDX-License-Identifier: Apache-2.0
// Mode Approve on a virtual clock: nothing is done before a person has said yes, and what people say
// counts only once, in time, for this very record, and while it is proven who they are.
import { afterEach, describe, expect, it } from 'vitest';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';
import { APPROVALS, installAdmission, PLACE, say } from '../../model/people.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;

describe('an action in mode Approve', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const records = () => world.all('healingactions');
  const last = () => records().at(-1) as ModelObject;
  const phase = () => last()?.status?.phase;
  const approval = (name: string) => world.server.find(APPROVALS, { namespace: 'shop', name });

  /** Opens a world in which a record waits for a person. */
  const asked = async (
    options: LoopWorldOptions = {},
    isInstalled = true,
  ): Promise<ModelObject> => {
    const policy = { mode: 'Approve', ...options.policy };
    world = new LoopWorld({ isKilledAtLimit: false, ...options, policy });
    if (isInstalled) installAdmission(world.server);
    await world.clock.advance(10 * SECOND);
    world.leak(world.web.pods()[0] as ModelObject);
    expect(await world.clock.until(() => phase() === 'AwaitingApproval', 5 * MINUTE)).toBe(true);
    await world.clock.advance(5 * SECOND);
    return last();
  };
  const until = (wanted: string) => world.clock.until(() => phase() === wanted, 5 * MINUTE);

  it('waits, says what to type, and runs once a person has approved it', async () => {
    const record = await asked();
    await world.clock.advance(3 * MINUTE);
    expect(records()).toHaveLength(1);
    expect(world.foreignWrites()).toEqual([]);
    expect(last().status.message).toContain(`approve healingaction/${record.metadata.name} -n `);
    const [incident] = world.all('incidents');
    expect(incident?.status).toMatchObject({ state: 'Open', reason: 'AwaitingApproval' });
    expect(incident?.status.message).toBe(last().status.message);

    const name = say(world.server, record);
    expect(await until('Succeeded')).toBe(true);
    expect(world.evicted()).toEqual([record.spec.target.name]);
    expect(last().status.approval).toMatchObject({ name, approver: 'alice' });
    await world.clock.advance(5 * SECOND);
    expect(approval(name)?.status).toMatchObject({ result: 'Counted' });
  });

  it('is run by no approval of another record, of a late hour, or made twice', async () => {
    const record = await asked({ policy: { approval: { timeout: '5m' } } });
    const wrong = say(world.server, record, { uid: 'another' });
    await world.clock.advance(MINUTE);
    expect(phase()).toBe('AwaitingApproval');
    expect(approval(wrong)?.status).toMatchObject({
      result: 'Ignored',
      message: expect.stringContaining('no HealingAction'),
    });
    const isExpired = () => records()[0]?.status?.phase === 'Expired';
    expect(await world.clock.until(isExpired, 5 * MINUTE)).toBe(true);
    const late = say(world.server, record);
    // The leak is still there, so people are asked anew, about a record of its own.
    await world.clock.advance(20 * SECOND);
    expect(records()).toHaveLength(2);
    expect(phase()).toBe('AwaitingApproval');
    expect(approval(late)?.status).toMatchObject({
      result: 'Ignored',
      observedGeneration: 1,
      conditions: [{ type: 'Ready' }, { type: 'Stalled', status: 'True' }],
    });
    expect(world.foreignWrites()).toEqual([]);

    say(world.server, last());
    expect(await until('Succeeded')).toBe(true);
    const second = say(world.server, last());
    await world.clock.advance(10 * SECOND);
    expect(approval(second)?.status).toMatchObject({
      result: 'Ignored',
      message: expect.stringContaining('was already decided'),
    });
    expect(world.evicted()).toHaveLength(1);
  });

  it('is run by no approval while nobody can tell who made it, nor by that one later', async () => {
    const record = await asked({}, false);
    expect(last().status.message).toContain(`ValidatingAdmissionPolicy ${PLACE.name} is missing`);
    expect(last().status.message).not.toContain('kubectl create');
    say(world.server, record);
    await world.clock.advance(2 * MINUTE);
    installAdmission(world.server);
    await world.clock.advance(25 * SECOND);
    expect(last().status.message).toContain('create a new approval');
    expect(world.foreignWrites()).toEqual([]);
    say(world.server, record);
    expect(await until('Succeeded')).toBe(true);
  });

  it.each([
    ['warns only', { failurePolicy: 'Ignore' }],
    ['leaves somebody out', { matchConditions: [{ name: 'some', expression: 'false' }] }],
  ])('is run by no approval while the admission policy %s', async (_, change) => {
    const record = await asked({}, false);
    installAdmission(world.server, change);
    await world.clock.advance(MINUTE);
    say(world.server, record);
    await world.clock.advance(2 * MINUTE);
    expect(last().status).toMatchObject({
      phase: 'AwaitingApproval',
      message: expect.stringContaining('differs from the one that the chart installs'),
    });
    expect(world.foreignWrites()).toEqual([]);
  });

  it('ends when a person rejects it, and that pod is not asked about again', async () => {
    const record = await asked();
    say(world.server, record);
    say(world.server, record, { decision: 'Reject', reason: 'not before the sale' });
    expect(await until('Rejected')).toBe(true);
    expect(last().status.message).toBe('rejected by alice: not before the sale');
    await world.clock.advance(5 * MINUTE);
    expect(records()).toHaveLength(1);
    expect(world.foreignWrites()).toEqual([]);
    expect(world.all('incidents')[0]?.status).toMatchObject({ state: 'Open', reason: 'Rejected' });
  });

  it('ends when its pod is gone before anybody says a word', async () => {
    const record = await asked();
    const { namespace, name } = record.spec.target;
    const pods = { group: '', version: 'v1', resource: 'pods' } as const;
    world.server.handle('somebody', { verb: 'delete', ...pods, namespace, name });
    expect(await until('Blocked')).toBe(true);
    expect(last().status).toMatchObject({ reason: 'TargetChanged' });
    await world.clock.advance(10 * SECOND);
    expect(world.all('incidents')[0]?.status).toMatchObject({ state: 'Resolved' });
  });

  it('ends when the leak is over before anybody says a word', async () => {
    const record = await asked();
    const pods = world.web.pods();
    world.leak(pods.find(({ metadata }) => metadata.name === record.spec.target.name)!, 0);
    expect(await until('Blocked')).toBe(true);
    expect(last().status).toMatchObject({ reason: 'SignalCleared' });
    expect(world.foreignWrites()).toEqual([]);
  });

  it.each([0.15, 0.3, 0.6, 1.2])(
    'keeps waiting while the next leader learns again that the pod leaks %d MiB a second',
    async (speed) => {
      const triggers = [{ name: 'leak', memoryLeak: { horizon: '20m', resolution: '2s' } }];
      world = new LoopWorld({ isKilledAtLimit: false, policy: { mode: 'Approve', triggers } });
      installAdmission(world.server);
      world.leak(world.web.pods()[0] as ModelObject, speed);
      const isReported = () => world.all('incidents')[0]?.status?.reason === 'AwaitingApproval';
      expect(await world.clock.until(isReported, 20 * MINUTE)).toBe(true);
      await world.restart();
      const hasEnded = () =>
        phase() !== 'AwaitingApproval' || world.all('incidents')[0]?.status.state !== 'Open';
      expect(await world.clock.until(hasEnded, 6 * MINUTE), last().status.message).toBe(false);
    },
  );

  it('is asked for early, outlives the kill, and runs when the leak shows again', async () => {
    const triggers = [{ name: 'leak', memoryLeak: {} }];
    world = new LoopWorld({
      replicas: 1,
      sampleMs: 5_000,
      roundMs: 5_000,
      policy: { mode: 'Approve', triggers },
    });
    installAdmission(world.server);
    const pod = world.web.pods()[0] as ModelObject;
    const speed = 0.1;
    const killMs = world.clock.wallMs() + (196 / speed) * SECOND;
    world.leak(pod, speed);
    expect(await world.clock.until(() => phase() === 'AwaitingApproval', 30 * MINUTE)).toBe(true);
    const record = last();
    const spareMs = () => killMs - Date.parse(last().status.decideBy);
    expect(killMs - world.clock.wallMs()).toBeGreaterThan(7 * MINUTE);
    expect(spareMs()).toBeGreaterThan(MINUTE);
    await world.clock.advance(killMs - world.clock.wallMs() - MINUTE / 2);
    expect(spareMs()).toBeGreaterThan(MINUTE);
    expect(spareMs()).toBeLessThan(2 * MINUTE);

    world.web.oomKill(pod);
    world.leak(pod, speed);
    await world.clock.advance(5 * MINUTE);
    expect(last().status.decideBy).toBeUndefined();
    say(world.server, record);
    await world.clock.advance(MINUTE);
    expect([phase(), world.foreignWrites()]).toEqual(['AwaitingApproval', []]);
    expect(await world.clock.until(() => world.evicted().length > 0, 20 * MINUTE)).toBe(true);
    expect(records().map(({ metadata }) => metadata.uid)).toEqual([record.metadata.uid]);
    const writes = world.server.audit.filter(
      ({ request }) => request.name === record.metadata.name && request.verb === 'patch',
    );
    expect(writes.length).toBeLessThan(20);
  });

  it('ends when the run after a kill outlives the leak', async () => {
    await asked({ sampleMs: 1_000, roundMs: 2_000 });
    const pod = world.web.pods()[0] as ModelObject;
    world.web.oomKill(pod);
    world.leak(pod, 0);
    await world.clock.advance(3 * MINUTE);
    expect(phase()).toBe('AwaitingApproval');
    expect(await until('Blocked')).toBe(true);
    expect(last().status).toMatchObject({ reason: 'SignalCleared' });
  });

  it('keeps every ready replica of a workload that has grown during the wait', async () => {
    const record = await asked({ replicas: 1, readyDelayMs: 8_000 });
    world.web.scale(3);
    await world.clock.advance(30 * SECOND);
    say(world.server, record);
    expect(await world.clock.until(() => world.evicted().length > 0, MINUTE)).toBe(true);
    const ready = world.web
      .pods()
      .filter(
        ({ metadata, status }) =>
          metadata.name !== record.spec.target.name &&
          status.conditions.some(
            (each: { type: string; status: string }) =>
              each.type === 'Ready' && each.status === 'True',
          ),
      );
    expect(ready).toHaveLength(3);
  });

  it('ends when the leak is over under the next leader', async () => {
    await asked();
    await world.restart();
    world.leak(world.web.pods()[0] as ModelObject, 0);
    expect(await until('Blocked')).toBe(true);
    expect(last().status).toMatchObject({ reason: 'SignalCleared' });
  });

  it('outlives its operator, and hears what was said while nobody led', async () => {
    const record = await asked();
    const next = world.restart();
    say(world.server, record);
    await next;
    expect(await until('Succeeded')).toBe(true);
    expect(records()).toHaveLength(1);
    expect(world.evicted()).toHaveLength(1);
  });

  it('keeps no other pod from being asked about, and takes its turn when both are approved', async () => {
    const first = await asked({ policy: { safety: { cooldown: { perTarget: '90s' } } } });
    const [, other] = world.web.pods();
    world.leak(other as ModelObject);
    expect(await world.clock.until(() => records().length === 2, 5 * MINUTE)).toBe(true);
    await world.clock.advance(5 * SECOND);
    expect(records().map(({ status }) => status.phase)).toEqual([
      'AwaitingApproval',
      'AwaitingApproval',
    ]);
    say(world.server, first);
    say(world.server, last());
    const isInTurn = () =>
      records().some(
        ({ status }) =>
          /^approved by alice, waiting: /.test(status.message ?? '') &&
          status.approval.approvedBy === 'alice',
      );
    expect(await world.clock.until(isInTurn, MINUTE)).toBe(true);
    const isTimed = () =>
      records().some(({ status }) => status.approval.blockedUntil !== undefined);
    expect(await world.clock.until(isTimed, MINUTE)).toBe(true);
    const isDone = () => records().every(({ status }) => status.phase === 'Succeeded');
    expect(await world.clock.until(isDone, 10 * MINUTE)).toBe(true);
    expect(new Set(world.evicted()).size).toBe(2);
  });

  it('is one of five at most that people are asked about at a time', async () => {
    await asked({ replicas: 7 });
    for (const pod of world.web.pods().slice(1)) world.leak(pod);
    await world.clock.until(() => world.all('incidents').length === 7, 5 * MINUTE);
    await world.clock.advance(MINUTE);
    expect(records()).toHaveLength(5);
    say(world.server, last(), { decision: 'Reject' });
    expect(await world.clock.until(() => records().length === 6, 2 * MINUTE)).toBe(true);
  });

  it('is planned anew when the policy no longer asks anybody', async () => {
    await asked();
    const place = { namespace: 'shop', name: 'web-leaks' };
    const kind = { group: 'homeostat.dev', resource: 'healingpolicies' };
    world.server.update(kind, place, (policy) => {
      policy.spec.mode = 'Auto';
    });
    expect(await until('Succeeded')).toBe(true);
    expect(records().map(({ spec, status }) => [spec.mode, status.phase])).toEqual([
      ['Approve', 'Blocked'],
      ['Auto', 'Succeeded'],
    ]);
  });
});
