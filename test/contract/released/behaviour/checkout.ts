// SPDX-License-Identifier: Apache-2.0
/** Loads the models of a checkout, this one or that of a release. Each model runs the operator of its own checkout. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

const FILES = [
  ...['loop', 'cause', 'deadlock', 'gitops', 'scaling', 'quorum', 'repair'].map(
    (name) => `model/${name}-world.ts`,
  ),
  'model/replicated-database.ts',
  'model/people.ts',
  'unit/cli/canned-cluster.ts',
];

/** A release lacks the models of what it could not do. */
export type Checkout = typeof import('../../../model/loop-world.ts') &
  typeof import('../../../model/cause-world.ts') &
  typeof import('../../../model/deadlock-world.ts') &
  typeof import('../../../model/gitops-world.ts') &
  typeof import('../../../model/scaling-world.ts') &
  typeof import('../../../model/quorum-world.ts') &
  typeof import('../../../model/repair-world.ts') &
  typeof import('../../../model/replicated-database.ts') &
  Omit<typeof import('../../../model/people.ts'), 'say'> &
  typeof import('../../../unit/cli/canned-cluster.ts');

export const loadCheckout = async (root: string): Promise<Checkout> => {
  const files = FILES.map((file) => join(root, 'test', file)).filter((file) => existsSync(file));
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(file)))));
};
