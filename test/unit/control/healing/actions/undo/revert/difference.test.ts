// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { differencesOf } from '../../../../../../../src/control/healing/actions/undo/revert/difference.ts';
import type { ObjectEdit } from '../../../../../../../src/control/healing/actions/undo/revert/edits.ts';

const editOf = (name: string, more: Partial<ObjectEdit>): ObjectEdit => ({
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
const linesOf = async (more: Partial<ObjectEdit>) =>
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
  expect(found[1]).toEqual({ kind: 'ConfigMap', name: 'closed', lines: null });
});

const fieldsOf = async (...fields: ObjectEdit['fields']) =>
  (await differencesOf([editOf('web', { fields })], async () => true))[0]!.fields;
const container = (changed: object, healthy: object = {}) => ({
  path: ['containers'],
  changed: [{ name: 'app', ...changed }],
  healthy: [{ name: 'app', ...healthy }],
});

it('has both values of each field, and of a file only the lines that differ', async () => {
  const healthy = file(100, 'a');
  expect(
    await fieldsOf(
      { path, healthy, changed: healthy.replace('a 50', 'b') },
      container(
        { image: 'r.example:5000/auth-token:2', env: [{ name: 'MODE', value: 'x' }] },
        { image: 'web:1' },
      ),
    ),
  ).toEqual([
    { path: 'data.app.conf', now: 'b', after: 'a 50' },
    { path: 'containers[app].image', now: 'r.example:5000/auth-token:2', after: 'web:1' },
    { path: 'containers[app].env[MODE]', now: 'x', after: null },
  ]);
});

it.each([
  ['a final newline', 'db\n', 'db'],
  ['line endings', 'a\r\nb\r\n', 'a\nb\n'],
  ['an empty line', 'a\n\nb\n', 'a\nb\n'],
  ['one long line', `${'a, '.repeat(200)}1, b`, `${'a, '.repeat(200)}2, b`],
])('shows a difference in %s', async (_, changed, healthy) => {
  const [field] = (await fieldsOf({ path, changed, healthy })) ?? [];
  expect(field?.now?.split(/\s+/)).not.toEqual(field?.after?.split(/\s+/));
});

const env = (value: string) => ({ env: [{ name: 'DB_PASSWORD', value }] });

it.each([
  { path: ['data', 'db.password'], changed: 'swordfish' },
  { path, changed: 'a: 1\npassword: swordfish\n', healthy: 'a: 1\n' },
  { path: ['data', 'URL'], healthy: 'postgres://app:swordfish@db/shop' },
  container(env('swordfish')),
  {
    path: ['metadata', 'annotations', 'kubectl.kubernetes.io/last-applied-configuration'],
    changed: JSON.stringify(env('swordfish')),
  },
  container(env('swordfish'), env('other')),
  container({ args: ['--password', 'swordfish'] }),
  { ...container(env('swordfish')), healthy: [{ name: 'other' }] },
])('keeps a password out of the fields: %j', async (field) => {
  expect(JSON.stringify(await fieldsOf(field))).not.toContain('swordfish');
});

it.each([
  [
    'pool: 5\npassword: swordfish\n',
    'pool: 9\npassword: swordfish\n',
    { now: 'pool: 5', after: 'pool: 9' },
  ],
  ['pool: 5\npassword: swordfish\n', 'pool: 9\npassword: other\n', {}],
  ['token: abc123\npassword:\n  swordfish\n', 'token: abc123\npassword:\n  other\n', {}],
  ['- name: DB_PASSWORD\n  value: swordfish\n', '- name: DB_PASSWORD\n  value: other\n', {}],
])(
  'shows of a file with a password only changed lines that have none: %j',
  async (changed, healthy, shown) => {
    expect(await fieldsOf({ path, changed, healthy })).toEqual([
      { path: 'data.app.conf', ...shown },
    ]);
  },
);
