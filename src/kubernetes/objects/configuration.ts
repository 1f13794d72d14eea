// SPDX-License-Identifier: Apache-2.0
/** Which ConfigMaps a pod reads, and when one was edited. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Edit } from '../../base/domain/disturbance.ts';
import { at, listAt, textAt, timeAt } from './raw-json.ts';

const IN_EVERY_POD = 'kube-root-ca.crt';

const inVolume = (volume: unknown): readonly string[] =>
  [volume, ...listAt(volume, 'projected', 'sources')].map((each) =>
    textAt(each, 'configMap', 'name'),
  );

/**
 * Gives each with the time up to which its edits have reached the pod. The kubelet keeps a mounted folder up to date;
 * variables and a `subPath` are as they were when their container started.
 */
export const configMapsOf = (pod: unknown): ReadonlyMap<string, UnixMs> => {
  const like = (item: unknown, ...list: readonly string[]): unknown =>
    listAt(pod, ...list).find((each) => textAt(each, 'name') === textAt(item, 'name'));
  const uses = listAt(pod, 'spec', 'containers').flatMap((container) => {
    const status = like(container, 'status', 'containerStatuses');
    // One that does not run reads them at its every attempt.
    const startMs = timeAt(status, 'state', 'running', 'startedAt') ?? Infinity;
    const variables = [
      ...listAt(container, 'envFrom').map((each) => textAt(each, 'configMapRef', 'name')),
      ...listAt(container, 'env').map((each) =>
        textAt(each, 'valueFrom', 'configMapKeyRef', 'name'),
      ),
    ];
    const files = listAt(container, 'volumeMounts').flatMap((mount) => {
      const isFixed = textAt(mount, 'subPath') + textAt(mount, 'subPathExpr') !== '';
      return inVolume(like(mount, 'spec', 'volumes')).map(
        (name) => [name, isFixed ? startMs : Infinity] as const,
      );
    });
    return [...variables.map((name) => [name, startMs] as const), ...files];
  });
  return new Map(
    uses.filter(([name]) => name !== '' && name !== IN_EVERY_POD).sort(([, a], [, b]) => a - b),
  );
};

/** The API server keeps the last write of each manager. The creation is no edit. */
export const editsOf = (configMap: unknown): readonly Edit[] =>
  listAt(configMap, 'metadata', 'managedFields')
    .filter(
      (each) =>
        (at(each, 'fieldsV1', 'f:data') ?? at(each, 'fieldsV1', 'f:binaryData')) !== undefined,
    )
    .map((each) => ({
      name: textAt(configMap, 'metadata', 'name'),
      manager: textAt(each, 'manager'),
      atMs: timeAt(each, 'time') ?? 0,
    }))
    .filter(({ atMs }) => atMs > (timeAt(configMap, 'metadata', 'creationTimestamp') ?? 0));
