// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { differencesOf } from '../../../../../../src/control/healing/actions/revert/difference.ts';
import type { Edit } from '../../../../../../src/control/healing/actions/revert/edits.ts';

const editOf = (name: string, more: Partial<Edit>): Edit => ({
  object: { kind: 'ConfigMap', namespace: 'shop', name },
  kinds: ['ConfigMap'],
  manager: '',
  atMs: 0,
  uid: '',
  owners: [],
  fields: [],
  ...more,
});
const file = (count: number, word: string) =>
  Array.from({ length: count }, (_, line) => `${word} ${line}\n`).join('');
const linesOf = async (more: Partial<Edit>) =>
  (await differencesOf([editOf('web', more)], async () => true))[0]!.lines!;
const path = ['data', 'app.conf'];

it('shows the changed line of a file with its neighbors', async () => {
  const healthy = file(100, 'a');
  const lines = await linesOf({
    fields: [{ path, healthy, changed: healthy.replace('a 50', 'b') }],
  });
  expect([lines.length, ...lines.slice(4, 6)]).toEqual([10, '-    b', '+    a 50']);
});

it('shows both versions of a file that was rewritten', async () => {
  const fields = [{ path, healthy: file(500, 'a'), changed: file(500, 'b') }];
  expect(await linesOf({ fields })).toEqual(expect.arrayContaining(['-    b 499', '+    a 499']));
});

it('shows a key that is removed, and an object that is created again', async () => {
  expect(await linesOf({ fields: [{ path, changed: 'x' }] })).toEqual(['-data:', '-  app.conf: x']);
  expect(await linesOf({ manifest: { metadata: {}, data: { a: 'x' } } })).toEqual([
    '+data:',
    '+  a: x',
  ]);
});

it('has no value of an object that the user may not read', async () => {
  const edits = ['open', 'closed'].map((name) =>
    editOf(name, { fields: [{ path, changed: 'x' }] }),
  );
  const found = await differencesOf(
    edits,
    async ({ resource, name }) => `${resource}/${name}` === 'configmaps/open',
  );
  expect(found.map(({ lines }) => lines?.length)).toEqual([2, undefined]);
});
