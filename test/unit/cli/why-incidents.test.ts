// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { ownActivities } from '../../../src/console/timeline/own-activities.ts';

it('tells a resize, and still why the pod is not replaced', () => {
  const action = {
    metadata: { name: 'leaks-1' },
    spec: { action: { resize: {} }, target: { name: 'web-1' } },
    status: { phase: 'Succeeded', message: 'from 256Mi to 384Mi' },
  };
  const incident = {
    metadata: { name: 'leak' },
    spec: { subject: { pod: { name: 'web-1' } } },
    status: { state: 'Open', message: 'window sale denies it', actions: ['leaks-1'] },
  };
  const facts = { actions: [action], incidents: [incident] };
  expect(
    ownActivities(facts as unknown as Parameters<typeof ownActivities>[0]).map(
      ({ did, because }) => [did, because],
    ),
  ).toEqual([
    ['resize of web-1. It helped: from 256Mi to 384Mi', ''],
    ['does not replace web-1', 'window sale denies it'],
  ]);
});

it('says why the kubelet has put off a resize', () => {
  const status = { phase: 'Settling', reason: 'Deferred', message: 'the node is full' };
  const action = { metadata: { name: 'leaks-1' }, spec: { action: { resize: {} } }, status };
  const facts = { actions: [action], incidents: [] };
  expect(ownActivities(facts as unknown as Parameters<typeof ownActivities>[0])).toMatchObject([
    { did: expect.stringContaining(status.message), mark: 'bad' },
  ]);
});

const previousRefusal = { reason: 'Paused', message: 'frozen' };

it.each([
  ['without a fix', {}, [{ because: '', isMinor: false }]],
  ['after a refusal', { previousRefusal }, [{ because: 'frozen', isMinor: false }]],
  ['by a late fix', { previousRefusal, actions: ['a'] }, [{ because: 'frozen', isMinor: true }]],
  ['by a fix, which has its own entry', { actions: ['a'] }, []],
  ['as part of another', { outcome: 'Merged' }, []],
])('keeps what is to say of an Incident that ended %s', (_, status, entries) => {
  const openedAt = '2026-03-01T12:00:00Z';
  const incident = {
    metadata: { name: 'errors' },
    spec: { since: openedAt, subject: { workload: { name: 'web' } } },
    status: { state: 'Resolved', openedAt, closedAt: '2026-03-01T12:10:00Z', ...status },
  };
  const facts = { actions: [], incidents: [incident] };
  expect(ownActivities(facts as unknown as Parameters<typeof ownActivities>[0])).toMatchObject(
    entries.map((each) => ({ ...each, atMs: Date.parse(openedAt), see: 'incident/errors' })),
  );
});
