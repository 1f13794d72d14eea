// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { releasedObjects } from '../../fixtures/released/read-released.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { placeOf } from './upgraded-world.ts';

it('gives an outcome to the Incident that 81d9290 resolved without one, and changes nothing else', async () => {
  const resolved = releasedObjects('81d9290').filter(
    ({ kind, status }) => kind === 'Incident' && status['state'] === 'Resolved',
  );
  expect(resolved.filter(({ status }) => status['outcome'] === undefined)).toHaveLength(1);
  const world = new CauseWorld({ mode: 'Observe' });
  for (const each of resolved) world.server.put(placeOf(each), each);
  await world.pass(3);
  for (const each of resolved)
    expect(world.server.find(placeOf(each), each.metadata)?.status).toEqual(
      'outcome' in each.status
        ? each.status
        : { ...each.status, outcome: 'NoLongerObserved', outcomeDoubt: 'FixUnknown' },
    );
});
