// SPDX-License-Identifier: Apache-2.0

import { expect, it } from 'vitest';
import {
  knownImages,
  noFailedImage,
} from '../../../../../src/control/healing/execute/images/known.ts';
import { approvalCaseFor } from '../../../../../src/control/healing/execute/why-ask.ts';
import { imagesOf, runningImages } from '../../../../../src/kubernetes/objects/pod-images.ts';
import { bulkOf, trimmed } from '../../../../../src/kubernetes/objects/trimmed.ts';
import type { Json } from '../../../../soak/cluster/objects.ts';

const PODS = { group: '', resource: 'pods' };

it.each([
  ['web:1', 'example.com/web@sha256:aa', ['aa']],
  ['example.com:5000/web', 'docker-pullable://mirror/web@sha256:aa', ['aa']],
  ['web:1', 'sha256:aa', ['aa']],
  ['web@sha256:cc', 'web@sha256:aa', ['cc']],
  ['web:1', '', []],
])('reads the digest of %s from "%s", also in a trimmed sidecar', (image, imageID, digests) => {
  const pod = {
    spec: { initContainers: [{ name: 'proxy', image }] },
    status: { initContainerStatuses: [{ name: 'proxy', imageID }] },
  };
  expect(runningImages(imagesOf(trimmed(PODS, pod))).map(({ digest }) => digest)).toEqual(digests);
  expect(JSON.stringify(bulkOf(PODS))).not.toContain('imageID');
});

const ACTION: Json = { replaces: () => 'OneByOne' };
const pod = (digest: string, minute = 0) => ({
  images: `app web ${digest}`,
  ready: true,
  templateHash: 'one',
  containers: [],
  createdAtMs: 60_000 * minute,
});
/** An action that ended at minute 60 has found the digest bb. */
const facts = ({ peers = [], minute = 61, reason, ...found }: Json): Json => ({
  target: pod('aa'),
  peers,
  nowMs: 60_000 * minute,
  record: { name: 'next' },
  surroundings: { kind: 'unknown' },
  history: [
    { reason, finishedAtMs: 3_600_000, newImage: { revision: 'one', digests: ['bb'], ...found } },
  ],
});

it('trusts another architecture and what has passed, but no younger pod', () => {
  const { images } = knownImages(
    ACTION,
    facts({ verdict: 'Passed', peers: [pod('cc', 1), pod('dd', 30)] }),
  );
  expect(images?.containers[0]?.digests).toEqual(['aa', 'cc', 'bb']);
});

it.each([
  [{ verdict: 'Passed' }, 'acts'],
  [{ verdict: 'Unproven' }, 'asks'],
  [{ verdict: 'Failed' }, 'waits'],
  [{ verdict: 'Pending', reason: 'SettleTimeout' }, 'waits'],
  [{ verdict: 'Failed', minute: 80 }, 'asks'],
  [{ verdict: 'Failed', minute: 80, peers: [pod('bb', 59)] }, 'waits'],
  [{ verdict: 'Failed', peers: [pod('aa', 61)] }, 'acts'],
  [{ verdict: 'Failed', revision: 'zero' }, 'acts'],
])('after %j the next restart %s', (found, expected) => {
  const unblocked = approvalCaseFor(ACTION, facts(found)).reasons.length > 0 ? 'asks' : 'acts';
  expect(noFailedImage.objection(facts(found)) ? 'waits' : unblocked).toBe(expected);
});
