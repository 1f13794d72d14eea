// SPDX-License-Identifier: Apache-2.0
import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Incident, IncidentStatus } from '../../../../src/api/incident.ts';
import type { ReplicaHold } from '../../../../src/api/replica-hold.ts';
import type { ApiReply } from '../../../../src/base/domain/cluster/cluster.ts';
import type { Detection } from '../../../../src/control/incidents/new-incident.ts';
import type { IncidentPorts } from '../../../../src/control/incidents/ports.ts';
import type { IncidentReport } from '../../../../src/control/incidents/status.ts';
import { IncidentWriter } from '../../../../src/control/incidents/writer.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';

const setUp = () => {
  const clock = new VirtualClock();
  const seen = {
    requests: 0,
    events: [] as string[],
    states: [] as string[],
    status: undefined as IncidentStatus | undefined,
  };
  const server = { reply: { kind: 'ok' } as ApiReply };
  const writer = new IncidentWriter({
    clock,
    cluster: {
      send: ({ body }) => {
        seen.requests += 1;
        if (server.reply.kind === 'ok' && Array.isArray(body)) seen.status = body.at(-1).value;
        return Promise.resolve(server.reply);
      },
    },
    state: { actions: () => [], podsOf: () => [], proposals: () => [] },
    events: { emit: ({ reason }) => seen.events.push(reason) },
    log: { info: () => undefined, warn: () => undefined } as unknown as IncidentPorts['log'],
    observer: { incident: (state) => seen.states.push(state) },
  });
  const report = async (said: IncidentReport) => {
    await clock.advance(1_000);
    const incident = {
      metadata: { generation: 1 },
      spec: { subject: { pod: {}, workload: {} }, detector: 'MemoryLeak' },
      status: seen.status,
    };
    await writer.report(incident as Incident, said);
    return seen.status;
  };
  return { clock, seen, server, writer, report };
};

it('writes, emits and counts each change once', async () => {
  const { seen, report } = setUp();
  const first = await report({ state: 'Open', reason: 'Detected' });
  await report({ state: 'Open', reason: 'Detected' });
  expect(
    await report({ state: 'Open', reason: 'MinHealthy', leaderToMove: 'etcd-0' }),
  ).toHaveProperty('leaderToMove');
  const escalated = await report({ state: 'Escalated', reason: 'Recurrence' });
  const { closedAt } = escalated ?? {};
  expect(closedAt).toBeDefined();
  expect(await report({ state: 'Resolved', reason: 'NotWatched' })).toMatchObject({
    state: 'Resolved',
    reason: 'NotWatched',
    previousRefusal: { reason: 'Recurrence', message: '' },
    openedAt: first?.openedAt,
    closedAt: expect.not.stringMatching(closedAt ?? ''),
    outcome: 'NoLongerObserved',
    observedGeneration: 1,
  });
  expect(seen).toMatchObject({
    requests: 4,
    events: ['IncidentOpen', 'IncidentOpen', 'IncidentEscalated', 'IncidentResolved'],
    states: ['Open', 'Escalated', 'Resolved'],
  });
});

it.each(['SignalCleared', 'SubjectGone', 'Effective', 'NoData', 'NotWatched'] as const)(
  'has an outcome exactly while it is Resolved as %s',
  async (reason) => {
    const { report } = setUp();
    const resolved = await report({ state: 'Resolved', reason });
    expect(resolved?.outcome).toBe(reason === 'Effective' ? 'Healed' : 'NoLongerObserved');
    expect(resolved?.outcomeDoubt).toBe(reason === 'SignalCleared' ? 'FixUnknown' : undefined);
    const reopened = await report({ state: 'Open', reason: 'Detected' });
    expect([reopened?.outcome, reopened?.outcomeDoubt]).toEqual([undefined, undefined]);
  },
);

it('reports nothing that the API server did not store', async () => {
  const { seen, server, report } = setUp();
  server.reply = { kind: 'refused', status: 422 } as ApiReply;
  await report({ state: 'Open', reason: 'Detected' });
  expect(seen).toMatchObject({ requests: 1, events: [], states: [] });
});

it('leaves a namespace that refuses Incidents alone for a minute, and only that one', async () => {
  const { clock, seen, server, writer } = setUp();
  const hold = (namespace: string): Detection => ({
    kind: 'hold',
    hold: {
      metadata: { namespace },
      spec: { policyRef: { uid: 'p' }, workload: { uid: 'w' } },
    } as ReplicaHold,
    previous: undefined,
  });
  server.reply = { kind: 'refused', status: 403 } as ApiReply;
  await writer.open(hold('full'));
  server.reply = { kind: 'ok' } as ApiReply;
  expect([
    await writer.open(hold('full')),
    await writer.open(hold('other')),
    seen.requests,
  ]).toEqual([false, true, 2]);
  await clock.advance(60_000);
  expect(await writer.open(hold('full'))).toBe(true);
});

it('is the only code that addresses Incidents, besides what reads or deletes them', () => {
  const root = new URL('../../../../src/', import.meta.url);
  const naming = globSync('**/*.ts', { cwd: root }).filter(
    (file) =>
      !/^(api|cli|console|offline)\//.test(file) &&
      readFileSync(new URL(file, root), 'utf8').includes("'incidents'"),
  );
  expect(naming.toSorted()).toEqual(
    [
      // The watch.
      'kubernetes/cache/cluster-state.ts',
      'kubernetes/cache/watches/watches.ts',
      // These two delete them when their retention ends.
      'control/healing/execute/shared/symptom-check.ts',
      'control/incidents/expiry.ts',
      'control/incidents/retention.ts',
      'control/incidents/writer.ts',
      // It reads them for a case file.
      'control/investigator/case-file/gather.ts',
      // The type of the resources that have a status.
      'kubernetes/client/write-status.ts',
      // It reads one, to verify a revert.
      'control/healing/actions/undo/revert/outcome.ts',
      // It reads the bad revision of a suspension.
      'operator/uninstall/suspensions.ts',
      // A trial reads the watched ones.
      'control/healing/diagnose/restart/trial-context.ts',
      // These name a permission.
      'control/healing/actions/undo/revert/action.ts',
      'operator/rbac.ts',
      'operator/cluster-access.ts',
      'operator/manager/shards/fence.ts',
      'operator/tenant-queries/access-reviews.ts',
    ].sort(),
  );
});
