// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type {
  ChangedField,
  ObservedChange,
} from '../../../../../src/base/domain/diagnosis/change.ts';
import { areAlike } from '../../../../../src/base/domain/diagnosis/twins.ts';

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

it.each<[string, ChangedField[], ChangedField[], boolean, object?]>([
  ['the same variable', [BROKER], [BROKER], true],
  ['other variables', [BROKER], [VERSION], false],
  ['a variable that only one has lost', [BROKER], [LOST], false],
  ['a lost variable beside new images', [image('a'), LOST], [image('b'), LOST], true],
  ['a version beside new images', [image('a'), VERSION], [image('b'), VERSION], false],
  ['the same image', [image('a'), VERSION], [image('a'), VERSION], true],
  ['only the same sidecar', [image('a'), image('s')], [image('b'), image('s')], false],
  ['the same image, and a new sidecar in one', [image('a')], [image('a'), image('s')], true],
  ['the same digest', [image('a:2@sha256:f')], [image('a@sha256:f')], true],
  ['the same tag, which one pins', [image('a:2@sha256:f')], [image('a:2')], true],
  ['other digests', [image('r:80/a@sha256:f')], [image('r:80/a@sha256:e')], false],
  ['a later deploy', [BROKER], [BROKER], false, { atMs: 120_000 }],
  ['another tool', [BROKER], [BROKER], false, { manager: 'kubectl-set' }],
])('compares two workloads with %s', (_, ofWeb, ofWorker, expected, more = {}) => {
  expect(areAlike(release('web', ofWeb), release('worker', ofWorker, more))).toBe(expected);
});
