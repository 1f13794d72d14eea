// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  TELLING_EVENTS,
  toldEvent,
  trimmedEvent,
} from '../../../../src/kubernetes/objects/told-event.ts';

const raw = {
  metadata: { name: 'web.1', namespace: 'shop', uid: 'u-1', resourceVersion: '5' },
  involvedObject: { kind: 'Deployment', name: 'web', namespace: 'shop' },
  reason: 'ScalingReplicaSet',
  message: 'Scaled up replica set web-5d from 1 to 3',
  source: { component: 'deployment-controller' },
  firstTimestamp: '2026-03-01T12:00:00Z',
  lastTimestamp: '2026-03-01T12:05:00Z',
  count: 2,
};

describe('toldEvent', () => {
  it('reads who says what of which object', () => {
    expect(toldEvent(raw)).toEqual({
      id: 'u-1',
      namespace: 'shop',
      kind: 'Deployment',
      name: 'web',
      by: 'deployment-controller',
      reason: raw.reason,
      message: raw.message,
      count: 2,
      firstMs: Date.parse(raw.firstTimestamp),
      lastMs: Date.parse(raw.lastTimestamp),
    });
  });

  it('reads the times of the newer API', () => {
    const { firstTimestamp: _, lastTimestamp: __, count: ___, ...rest } = raw;
    const series = { count: 7, lastObservedTime: '2026-03-01T13:00:00.000000Z' };
    expect(toldEvent({ ...rest, eventTime: '2026-03-01T12:00:00.5Z', series })).toMatchObject({
      count: 7,
      firstMs: Date.parse('2026-03-01T12:00:00.5Z'),
      lastMs: Date.parse(series.lastObservedTime),
    });
  });

  it('takes each text of an Event that combines several for one of its own', () => {
    const combined = (message: string, lastTimestamp: string) =>
      toldEvent({
        ...raw,
        count: 9,
        message: `(combined from similar events): ${message}`,
        lastTimestamp,
      });
    const [first, second] = [
      combined('Scaled down replica set web-5d from 3 to 2', '2026-03-01T12:06:00Z'),
      combined('Scaled down replica set web-5d from 2 to 1', '2026-03-01T12:07:00Z'),
    ];
    expect(first).toMatchObject({
      count: 1,
      message: 'Scaled down replica set web-5d from 3 to 2',
    });
    expect(first?.id).not.toBe(second?.id);
  });

  it('passes over what is only the life of a pod, but for a container that failed a probe', () => {
    expect(toldEvent({ ...raw, reason: 'Killing', message: 'Stopping container web' })).toBeNull();
    const message = 'Container web failed liveness probe, will be restarted';
    expect(toldEvent({ ...raw, reason: 'Killing', message })).not.toBeNull();
    expect(toldEvent({ ...raw, reason: 'Pulled' })).toBeNull();
    for (const broken of [null, {}, { ...raw, metadata: {} }, { ...raw, firstTimestamp: 'soon' }]) {
      expect(toldEvent(broken)).toBeNull();
    }
  });

  it('is left out by the selector of the watch only where it says nothing', () => {
    for (const each of TELLING_EVENTS.split(',')) {
      expect(toldEvent({ ...raw, reason: each.replace('reason!=', '') })).toBeNull();
    }
  });
});

describe('trimmedEvent', () => {
  it('keeps what toldEvent reads, and of others only what a watch needs', () => {
    expect(toldEvent(trimmedEvent(raw))).toEqual(toldEvent(raw));
    expect(trimmedEvent({ ...raw, reason: 'Killing' })).toEqual({ metadata: raw.metadata });
  });
});
