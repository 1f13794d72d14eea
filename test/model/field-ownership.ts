// SPDX-License-Identifier: Apache-2.0
/**
 * Field ownership on an HPA, which the model of the API server leaves out: for its minimum and our two marks.
 * test/cluster/autoscale checks the same against a real API server.
 */
import { FIELD_MANAGER } from '../../src/base/domain/cluster/cluster.ts';
import { FLOOR, HELD } from '../../src/base/domain/cluster/marks.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import type { ModelApiServer, ModelObject } from '../../src/offline/simulate/api-server.ts';
import { mergePatch } from '../../src/offline/simulate/patches.ts';
import { HPAS, WEB } from './scaling-world.ts';

type Path = readonly string[];
const MINIMUM = ['spec', 'minReplicas'];
const PATHS: readonly Path[] = [
  MINIMUM,
  ['metadata', 'annotations', FLOOR],
  ['metadata', 'labels', HELD],
];

const nested = (path: Path, leaf: unknown): unknown =>
  path.reduceRight((inner, key) => ({ [key]: inner }), leaf);
const keysOf = (path: Path): Path => path.map((key) => `f:${key}`);
const owns = (entry: unknown, path: Path): boolean =>
  at(entry, 'fieldsV1', ...keysOf(path)) !== undefined;
const entriesOf = (hpa: unknown) => listAt(hpa, 'metadata', 'managedFields');

/** Names the managers of the minimum. */
export const minimumManagers = (hpa: unknown): readonly string[] =>
  entriesOf(hpa)
    .filter((entry) => owns(entry, MINIMUM))
    .map((entry) => textAt(entry, 'manager'));

/** Moves fields to one manager; those that no longer exist go to nobody. */
const take = (hpa: ModelObject, manager: string, operation: string, paths: readonly Path[]) => {
  const isOwn = (entry: unknown) => textAt(entry, 'manager') === manager;
  const own = { manager, operation, apiVersion: 'autoscaling/v2' };
  const entries = entriesOf(hpa).some(isOwn) ? entriesOf(hpa) : [...entriesOf(hpa), own];
  const managedFields = entries.flatMap((entry) => {
    const kept = PATHS.filter(
      (path) =>
        at(hpa, ...path) !== undefined && (paths.includes(path) ? isOwn(entry) : owns(entry, path)),
    );
    const rest = textAt(entry, 'manager') === FIELD_MANAGER ? [] : [['spec', 'maxReplicas']];
    const trees = [...kept, ...rest].map((path) => nested(keysOf(path), {}));
    return trees.length === 0 ? [] : [{ ...(entry as object), fieldsV1: trees.reduce(mergePatch) }];
  });
  Object.assign(hpa.metadata, { managedFields });
};

/** Gives the minimum of the HPA to a manager, and from then on makes us the manager of what we change. */
export const trackOwnership = (
  server: ModelApiServer,
  manager: string,
  operation: string,
): void => {
  server.update(HPAS, WEB, (hpa) => take(hpa, manager, operation, [MINIMUM]));
  const handle = server.handle.bind(server);
  server.handle = (user, request) => {
    const isWrite =
      request.verb === 'patch' && request.resource === HPAS.resource && !request.dryRun;
    const before = isWrite ? server.find(HPAS, WEB) : undefined;
    const answer = handle(user, request);
    if (before === undefined || answer.kind !== 'ok') return answer;
    server.update(HPAS, WEB, (hpa) => {
      const changed = PATHS.filter((path) => at(hpa, ...path) !== at(before, ...path));
      take(hpa, FIELD_MANAGER, 'Update', changed);
    });
    return { ...answer, body: server.find(HPAS, WEB) };
  };
};

/** Deploys a minimum. @throws on a conflict, as a server-side apply fails */
export const deployMinimum = (
  server: ModelApiServer,
  minReplicas: number,
  { manager = 'helm', operation = 'Apply' } = {},
): void =>
  server.update(HPAS, WEB, (hpa) => {
    const others = minimumManagers(hpa).filter((each) => each !== manager);
    if (operation === 'Apply') {
      if (others.length > 0 && hpa.spec.minReplicas !== minReplicas)
        throw new Error(`conflict with ${others.join()}`);
      const own = entriesOf(hpa).find((entry) => textAt(entry, 'manager') === manager);
      for (const path of PATHS.filter((each) => owns(own, each)))
        Object.assign(hpa, mergePatch(hpa, nested(path, null)));
    }
    hpa.spec.minReplicas = minReplicas;
    take(hpa, manager, operation, [MINIMUM]);
  });
