// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type {
  ChangedField,
  ObservedChange,
} from '../../../../../src/base/domain/diagnosis/change.ts';
import { likenessOf } from '../../../../../src/base/domain/diagnosis/twins.ts';

const release = (name: string, fields: readonly ChangedField[], more = {}): ObservedChange => ({
  kind: 'Template',
  operation: 'Updated',
  object: { kind: 'Deployment', namespace: 'shop', name },
  manager: 'helm',
  atMs: 0,
  fields: fields.map((each) => ({
    ...each,
    path: `spec.template.spec.containers[${name}].${each.path}`,
  })),
  ...more,
});
const image = (to: string): ChangedField => ({ path: 'image', from: 'old', to });
const [BROKER, VERSION] = [{ path: 'env.BROKER' }, { path: 'env.VERSION' }];
const LOST = { ...BROKER, how: 'removed' } as const;

it.each<[string, ChangedField[], ChangedField[], string | undefined, object?]>([
  ['the same variable', [BROKER], [BROKER], 'Variable'],
  ['other variables', [BROKER], [VERSION], undefined],
  ['a variable that only one has lost', [BROKER], [LOST], undefined],
  ['a lost variable beside new images', [image('a'), LOST], [image('b'), LOST], 'Variable'],
  ['a version beside new images', [image('a'), VERSION], [image('b'), VERSION], undefined],
  ['the same image', [image('a'), VERSION], [image('a'), VERSION], 'Image'],
  ['only the same sidecar', [image('a'), image('s')], [image('b'), image('s')], undefined],
  ['the same image, and a new sidecar in one', [image('a')], [image('a'), image('s')], 'Image'],
  ['the same digest', [image('a:2@sha256:f')], [image('a@sha256:f')], 'Image'],
  ['the same tag, which one pins', [image('a:2@sha256:f')], [image('a:2')], 'Image'],
  ['other digests', [image('r:80/a@sha256:f')], [image('r:80/a@sha256:e')], undefined],
  ['a later deploy', [BROKER], [BROKER], undefined, { atMs: 120_000 }],
  ['another tool', [BROKER], [BROKER], undefined, { manager: 'kubectl-set' }],
])('compares two workloads with %s', (_, ofWeb, ofWorker, likeness, more = {}) => {
  expect(likenessOf(release('web', ofWeb), release('worker', ofWorker, more))).toBe(likeness);
});
