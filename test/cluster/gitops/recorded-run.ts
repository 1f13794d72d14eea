// SPDX-License-Identifier: Apache-2.0
// Keeps the objects of a run for test/contract/gitops/recorded-runs.test.ts, if HOMEOSTAT_RECORD is set.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { at, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import type { AuditEvent } from '../../rig/control-plane/audit.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type DeployedShop, isChange, versionOf } from './deployed-shop.ts';

const FOLDER = join(import.meta.dirname, '../../fixtures/gitops-runs');
const KEPT = /^(deployments|applications|kustomizations|helmreleases|helmcharts|gitrepositories)$/;

const objectsOf = (writes: readonly AuditEvent[]) => {
  const kept = writes.filter(({ objectRef }) => KEPT.test(objectRef?.resource ?? ''));
  const newest = new Map(kept.map((each) => [each.objectRef?.resource, each.responseObject]));
  return Object.fromEntries(newest);
};

/** Writes the objects as they were before the rollback, before the merge was fetched, and before the resume. */
export const recordRun = async (cluster: ControlPlane, shop: DeployedShop): Promise<void> => {
  if (process.env['HOMEOSTAT_RECORD'] === undefined) return;
  const writes = (await cluster.audit.read())
    .filter(isChange)
    .filter(({ objectRef: ref }) => ref?.namespace === shop.name || ref?.name === shop.name)
    .toSorted((a, b) => versionOf(a) - versionOf(b));
  const { incidents, actions } = await shop.read();
  const merge = (await shop.repository.head()).slice(0, 12);
  const before = (isMet: (object: unknown) => boolean) =>
    objectsOf(
      writes.slice(
        0,
        writes.findIndex(({ responseObject }) => isMet(responseObject)),
      ),
    );
  const action = actions.findLast(({ status }) => status?.actedAt !== undefined);
  const run = {
    source: incidents[0]?.status?.source,
    action: { ...action, metadata: { ...action?.metadata, managedFields: undefined } },
    bad: before((object) => at(object, 'status', 'phase') === 'Executing'),
    suspended: before((object) => JSON.stringify(object ?? '').includes(merge)),
    fixed: before((object) => textAt(object, 'status', 'suspension', 'state') === 'Resuming'),
  };
  await mkdir(FOLDER, { recursive: true });
  await writeFile(join(FOLDER, `${shop.name}.json`), `${JSON.stringify(run)}\n`);
};
