// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { JsonReader } from '../../../../src/kubernetes/client/transport/read-json.ts';
import { podFacts } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { bulkOf, trimmed } from '../../../../src/kubernetes/objects/trimmed.ts';
import { rawPod } from './raw-objects.ts';

const PODS = { group: '', resource: 'pods' };
const CLAIM = { persistentVolumeClaim: { claimName: 'c' } };

it.each([
  [CLAIM, [false], true],
  [CLAIM, [true, false], true],
  [CLAIM, [], true],
  [CLAIM, [true, true], false],
  [{ persistentVolumeClaim: { claimName: 'c', readOnly: true } }, [false], false],
  [{ ephemeral: { volumeClaimTemplate: {} } }, [false], true],
  [{ emptyDir: {} }, [false], false],
])('%j with read-only mounts %j is a writable claim: %s', (volume, mounts, isWritable) => {
  const containers = mounts.map((readOnly, n) => ({
    name: `c${n}`,
    volumeMounts: [{ name: 'data', readOnly }],
  }));
  const pod = { ...rawPod(), spec: { containers, volumes: [{ name: 'data', ...volume }] } };
  expect(podFacts(pod)?.writableVolume).toBe(isWritable ? 'data' : undefined);
  const watched = new JsonReader(bulkOf(PODS)).read(Buffer.from(JSON.stringify(pod))) as object;
  expect(podFacts(trimmed(PODS, watched))).toEqual(podFacts(pod));
});
