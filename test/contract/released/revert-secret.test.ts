// SPDX-License-Identifier: Apache-2.0
// An approval covers the digest of a revert, so the stored values must still give that digest after an upgrade.
import { expect, it } from 'vitest';
import { ValueStore } from '../../../src/control/healing/actions/undo/revert/value-store.ts';
import { parseHealingAction } from '../../../src/kubernetes/objects/parse-kinds.ts';
import { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { releasedObjects, releasedRevertSecret } from '../../fixtures/released/read-released.ts';

it.each([
  ['81d9290', 2],
  ['ec66517', 1],
  ['e83616e', 1],
  ['71509df', 1],
  ['cbc590c', 1],
] as const)('reads the values of the reverts that %s left pending', async (release, count) => {
  const clock = new VirtualClock();
  const server = new ModelApiServer(clock);
  const secret = releasedRevertSecret(release);
  server.put({ group: '', resource: 'secrets' }, secret);
  const store = await ValueStore.require(
    { clock, cluster: server.portFor('operator') },
    { operatorNamespace: secret.metadata.namespace, revertSecret: secret.metadata.name },
  );
  if (store.kind === 'unknown') throw new Error(store.missing);
  const pending = releasedObjects(release)
    .flatMap((each) => parseHealingAction(each) ?? [])
    .filter(({ spec, status }) => spec.revert && status?.phase === 'AwaitingApproval')
    // That namespace comes from another run than the Secret.
    .filter(({ metadata }) => metadata.namespace !== 'doubt');
  expect(pending).toHaveLength(count);
  for (const { metadata, spec } of pending) {
    const { kind, name, digest } = spec.revert!;
    const entry = store.value.get(metadata)!;
    expect(entry.edits.map(({ object }) => object)).toContainEqual(
      expect.objectContaining({ kind, name }),
    );
    expect(store.value.digest(entry)).toBe(digest);
  }
});
