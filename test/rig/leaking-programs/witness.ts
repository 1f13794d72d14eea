// SPDX-License-Identifier: Apache-2.0
// What the audit log of the API server bears witness of. It holds every write that was answered, the
// kubelet's reports of its containers among them, so nothing that happened between two looks is missed.
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import { listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import type { AuditEvent } from '../control-plane/audit.ts';

/** A container's state, as much as is read here. */
interface ContainerStatus {
  readonly name: string;
  readonly restartCount: number;
  readonly state?: { readonly terminated?: Ended };
  readonly lastState?: { readonly terminated?: Ended };
}

interface Ended {
  readonly reason: string;
  readonly exitCode: number;
}

/** An eviction that took effect. */
export interface Eviction {
  readonly pod: string;
  readonly by: string;
  readonly atMs: number;
}

const isPodWrite = ({ objectRef, requestURI, responseStatus }: AuditEvent): boolean =>
  objectRef?.resource === 'pods' &&
  (responseStatus?.code ?? 0) < 300 &&
  !requestURI.includes('dryRun=');

const podOf = ({ objectRef }: AuditEvent): string => `${objectRef?.namespace}/${objectRef?.name}`;

const showsTerminating = ({ responseObject }: AuditEvent): boolean =>
  textAt(responseObject, 'metadata', 'deletionTimestamp') !== '';

const distinct = (lines: readonly string[]): readonly string[] => [...new Set(lines)].toSorted();

/** Containers that were started again in their pod, or ended in another way than they were asked to. */
export const brokenContainers = (events: readonly AuditEvent[]): readonly string[] =>
  distinct(
    events.filter(isPodWrite).flatMap((event) => {
      const found = listAt(event.responseObject, 'status', 'containerStatuses');
      return (found as readonly ContainerStatus[]).flatMap(
        ({ name, restartCount, state, lastState }) => {
          const ended = [state?.terminated, lastState?.terminated].filter(
            (each) => each !== undefined,
          );
          return [
            ...(restartCount > 0 ? [`${podOf(event)} ${name}: started again`] : []),
            ...ended
              .filter(({ exitCode }) => exitCode !== 0)
              .map(({ reason, exitCode }) => `${podOf(event)} ${name}: ${reason} (${exitCode})`),
          ];
        },
      );
    }),
  );

/**
 * Evictions in a namespace that took effect, in their order. When a client gives up on a slow request, the API server
 * logs a 5xx although etcd may have stored the write. So the last such attempt counts too, if no other was granted and
 * the pod then terminated.
 */
export const evictions = (
  events: readonly AuditEvent[],
  namespace: string,
): readonly Eviction[] => {
  const attempts = events.filter(
    ({ objectRef, requestURI }) =>
      objectRef?.subresource === 'eviction' &&
      objectRef.namespace === namespace &&
      !requestURI.includes('dryRun='),
  );
  const tookEffect = (attempt: AuditEvent): boolean => {
    const isSamePod = (event: AuditEvent): boolean => podOf(event) === podOf(attempt);
    const own = attempts.filter(isSamePod);
    if (own.some(isPodWrite)) return isPodWrite(attempt);
    return (
      attempt === own.findLast(({ responseStatus }) => (responseStatus?.code ?? 0) >= 500) &&
      events.filter(isSamePod).some(showsTerminating)
    );
  };
  return attempts.filter(tookEffect).map((event) => ({
    pod: event.objectRef?.name ?? '',
    by: event.user.username,
    atMs: Date.parse(event.requestReceivedTimestamp),
  }));
};

/** Describes every attempted write to a pod, for the message of a failed test. */
export const podHistory = (events: readonly AuditEvent[], pod: string): readonly string[] =>
  events
    .filter(({ objectRef }) => objectRef?.resource === 'pods' && objectRef.name === pod)
    .map((event) =>
      [
        `${event.requestReceivedTimestamp} to ${event.stageTimestamp}`,
        `${event.user.username} ${event.verb} ${event.requestURI}:`,
        event.responseStatus?.code,
        showsTerminating(event) ? 'terminating' : event.responseStatus?.message,
      ].join(' '),
    );

/** Pods of a namespace that somebody deleted without asking a PodDisruptionBudget. */
export const deletedPods = (events: readonly AuditEvent[], namespace: string): readonly string[] =>
  events
    .filter(
      (event) =>
        isPodWrite(event) &&
        event.verb.startsWith('delete') &&
        event.objectRef?.namespace === namespace &&
        // The kubelet clears away the object of a pod that has ended.
        !event.user.username.startsWith('system:node:'),
    )
    .map((event) => `${podOf(event)} by ${event.user.username}`);

/** When each pod of a namespace was taken out of its ReplicaSet, Unix time in ms. */
export const releases = (
  events: readonly AuditEvent[],
  namespace: string,
): ReadonlyMap<string, number> => {
  const found = new Map<string, number>();
  for (const event of events) {
    const { objectRef, verb, responseObject, requestReceivedTimestamp } = event;
    if (!isPodWrite(event) || verb !== 'patch' || objectRef?.namespace !== namespace) continue;
    const name = objectRef.name ?? '';
    if (found.has(name) || textAt(responseObject, 'metadata', 'annotations', RELEASED) === '') {
      continue;
    }
    found.set(name, Date.parse(requestReceivedTimestamp));
  }
  return found;
};

/** Pods of a namespace that a user has written to. */
export const touchedBy = (
  events: readonly AuditEvent[],
  namespace: string,
  username: string,
): readonly string[] =>
  distinct(
    events
      .filter(
        (event) =>
          isPodWrite(event) &&
          event.user.username === username &&
          event.objectRef?.namespace === namespace,
      )
      .map(({ objectRef }) => objectRef?.name ?? ''),
  );
