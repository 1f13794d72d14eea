// SPDX-License-Identifier: Apache-2.0
/** Names the backends that a workload cannot deliver to. Memory that grows meanwhile may be a buffer. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Clue, DependencyClue } from '../../../../base/domain/diagnosis/clue.ts';
import {
  type Disturbance,
  isRootOf,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';

const DOWN: ReadonlySet<DependencyClue['state']> = new Set(['Down', 'Stopped', 'Missing']);
const NOT_DELIVERED: ReadonlySet<ErrorClass> = new Set([
  'Unreachable',
  'StoppedListening',
  'Timeout',
  'ConnectionLost',
  'ServerState',
  'LoginRefused',
  'LoginDisabled',
  'CertificateExpired',
  'TlsFailure',
  'TooManyConnections',
  'RateLimited',
]);

/** Belonging to one Helm release does not make a workload a backend. A Secret may hold its address. */
export const unreachableIn = (clue: Clue): string | readonly never[] => {
  if (clue.type === 'Dependency')
    return DOWN.has(clue.state) && clue.sources.some(({ type }) => type !== 'Release')
      ? (clue.server?.name ?? clue.host)
      : [];
  if (clue.type !== 'Error' || !clue.continues) return [];
  return clue.classes.some((each) => NOT_DELIVERED.has(each))
    ? (clue.server?.name ?? 'a server that its log names')
    : [];
};

/** The hosts of the failing calls in a fault that the workload has, or suffers from. Calls to itself do not count. */
export const unreachableInSpans = (unredacted: Disturbance, { uid, namespace }: WorkloadRef) => {
  const fault = visibleIn(namespace, unredacted);
  const [{ party, signs }] = fault.suspects;
  const isOwn = isRootOf(fault, uid);
  const asVictim = fault.victims.filter(
    (each) => each.party.workload?.uid === uid && !each.isUnlinked,
  );
  if (!isOwn && asVictim.length === 0) return [];
  return [...signs.filter(({ isLogged }) => !isLogged), ...asVictim]
    .filter(({ errors = [] }) => errors.some((each) => NOT_DELIVERED.has(each)))
    .flatMap(({ hosts = [] }) => hosts)
    .filter((host) => !isOwn || host !== party.name);
};
