// SPDX-License-Identifier: Apache-2.0
// The scenario tests believe these when they say that nothing happened.
import { describe, expect, it } from 'vitest';
import type { AuditEvent } from '../../../rig/control-plane/audit.ts';
import {
  brokenContainers,
  deletedPods,
  evictions,
  releases,
  touchedBy,
} from '../../../rig/leaking-programs/witness.ts';

const event = (change: Partial<AuditEvent>, subresource?: string): AuditEvent => ({
  auditID: '1',
  stage: 'ResponseComplete',
  requestURI: '/',
  verb: 'patch',
  user: { username: 'someone' },
  objectRef: {
    resource: 'pods',
    namespace: 'shop',
    name: 'web-1',
    ...(subresource === undefined ? {} : { subresource }),
  },
  responseStatus: { code: 200 },
  requestReceivedTimestamp: '2026-01-01T00:00:00.500000Z',
  stageTimestamp: '2026-01-01T00:00:01.000000Z',
  ...change,
});

const report = (status: object): AuditEvent =>
  event({ responseObject: { status: { containerStatuses: [{ name: 'app', ...status }] } } });

const ended = (exitCode: number, reason: string) => ({ terminated: { exitCode, reason } });

describe('what the audit log bears witness of', () => {
  it('sees a kill in the present and in the last state, and a container that was started again', () => {
    const good = report({ restartCount: 0, state: ended(0, 'Completed') });
    expect(brokenContainers([good])).toEqual([]);
    const killed = report({ restartCount: 0, state: ended(137, 'OOMKilled') });
    expect(brokenContainers([good, killed, killed])).toEqual(['shop/web-1 app: OOMKilled (137)']);
    const again = report({ restartCount: 1, lastState: ended(137, 'OOMKilled') });
    expect(brokenContainers([again])).toHaveLength(2);
  });

  it('sees evictions that were granted, and no rehearsal or refusal', () => {
    const created = { verb: 'create', responseStatus: { code: 201 } } as const;
    const events = [
      event(created, 'eviction'),
      event({ ...created, requestURI: '/?dryRun=All' }, 'eviction'),
      event({ ...created, responseStatus: { code: 429 } }, 'eviction'),
    ];
    expect(evictions(events, 'shop')).toHaveLength(1);
    expect(evictions(events, 'other')).toEqual([]);
  });

  it('counts an eviction that timed out once, and only if the pod terminated', () => {
    const attempt = (code: number) => event({ responseStatus: { code } }, 'eviction');
    const terminating = event({ responseObject: { metadata: { deletionTimestamp: 'now' } } });
    expect(evictions([attempt(504), event({})], 'shop')).toEqual([]);
    expect(evictions([attempt(429), terminating], 'shop')).toEqual([]);
    for (const retry of [201, 409, 504]) {
      expect(evictions([attempt(504), attempt(retry), terminating], 'shop')).toHaveLength(1);
    }
  });

  it('sees who deletes a pod, but for the kubelet', () => {
    const events = ['system:node:a', 'somebody'].map((username) =>
      event({ verb: 'delete', user: { username } }),
    );
    expect(deletedPods(events, 'shop')).toEqual(['shop/web-1 by somebody']);
  });

  it('sees when a pod was released, and by whom it was touched', () => {
    const annotations = { 'homeostat.dev/released': '{}' };
    const events = [event({}), event({ responseObject: { metadata: { annotations } } })];
    expect(releases([event({})], 'shop').size).toBe(0);
    expect(releases(events, 'shop')).toEqual(
      new Map([['web-1', Date.parse('2026-01-01T00:00:00.500Z')]]),
    );
    expect(touchedBy(events, 'shop', 'someone')).toEqual(['web-1']);
    expect(touchedBy(events, 'shop', 'another')).toEqual([]);
  });
});
