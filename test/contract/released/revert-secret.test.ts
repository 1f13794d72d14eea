// SPDX-License-Identifier: Apache-2.0
// An approval covers the digest of a revert, so the stored values must still give that digest after an upgrade.
import { expect, it } from 'vitest';
import { ValueStore } from '../../../src/control/healing/actions/revert/value-store.ts';
import { parseHealingAction } from '../../../src/kubernetes/objects/parse-kinds.ts';
import { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { releasedObjects, releasedRevertSecret } from '../../fixtures/released/read-released.ts';

it('reads the values of the reverts that 81d9290 left pending', async () => {
  const clock = new VirtualClock();
  const server = new ModelApiServer(clock);
  const secret = releasedRevertSecret('81d9290');
  server.put({ group: '', resource: 'secrets' }, secret);
  const store = await ValueStore.require(
    { clock, cluster: server.portFor('operator') },
    { operatorNamespace: secret.metadata.namespace, revertSecret: secret.metadata.name },
  );
  if (store.kind === 'unknown') throw new Error(store.missing);
  const pending = releasedObjects('81d9290')
    .flatMap((each) => parseHealingAction(each) ?? [])
    .filter(({ spec, status }) => spec.revert && status?.phase === 'AwaitingApproval');
  expect(pending).toHaveLength(2);
  for (const { metadata, spec } of pending) {
    const { kind, name, digest } = spec.revert!;
    const entry = store.value.get(metadata)!;
    expect(entry.edits[0]?.object).toMatchObject({ kind, name });
    expect(store.value.digest(entry)).toBe(digest);
  }
});
