// SPDX-License-Identifier: Apache-2.0
/** Names the backends that a workload cannot deliver to. Memory that grows meanwhile may be a buffer. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type {
  Clue,
  DependencyClue,
  OutsideClue,
  Trouble,
} from '../../../../base/domain/diagnosis/clue.ts';
import {
  type Disturbance,
  isRootOf,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type Protocol, shareProtocol } from '../../../../base/domain/telemetry/logs/protocols.ts';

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

/** Returns whether a clue shows a backend that the workload's settings name, as opposed to a guessed one. */
export const namesBackend = (clue: Clue): boolean =>
  clue.type === 'Outside' ||
  (clue.type === 'Dependency' && clue.sources.some(({ type }) => type === 'Setting'));

const BROKERS: readonly Protocol[] = ['Kafka', 'AMQP', 'NATS'];

/** Returns whether a setting names a broker outside the namespace. Its clients queue what they cannot send. */
export const namesOutsideBroker = (clue: Clue): clue is OutsideClue =>
  clue.type === 'Outside' &&
  (shareProtocol(clue.protocols, BROKERS) || /broker|mqtt|pulsar/i.test(clue.setting));

export const namesAsBackend = (clue: Clue, { uid }: WorkloadRef): boolean =>
  clue.type === 'Dependency' && clue.server?.uid === uid && namesBackend(clue);

/** A trouble that came with less of the growth than this is a coincidence, or an effect of the leak. */
const LEAST_SHARE = 0.25;

/**
 * Returns whether enough of the growth falls into the time of a trouble. The evidence does not say when the growth
 * began, since its window may go back to the start of the container. So the bytes at the present rate count too. The
 * time still counts, because a buffer that is full has no rate.
 */
export const cameWithGrowth = (trouble: Trouble, evidence: Evidence, nowMs: UnixMs): boolean => {
  const { slopeBytesPerSecond = 0, floorBytes = 0, lowestFloorBytes = 0 } = evidence.measures;
  // A full heap fails requests by itself.
  const grewUntilMs = nowMs - (evidence.measures['thrashingMs'] ?? 0);
  const onsetMs = beganAtMs(evidence);
  const lastedMs = Math.min(trouble.untilMs, grewUntilMs) - trouble.sinceMs;
  if (lastedMs <= 0 || trouble.untilMs < onsetMs) return false;
  return (
    lastedMs >= LEAST_SHARE * (grewUntilMs - onsetMs) ||
    (slopeBytesPerSecond * lastedMs) / 1_000 >= LEAST_SHARE * (floorBytes - lowestFloorBytes)
  );
};

/** Says what the memory of a pod does, as in "grows while its requests fail". */
export const growthDuring = ({ type, workload, isOver }: Trouble): string => {
  const [present, past] = {
    RequestsFail: ['its requests fail', 'its requests failed'],
    NotReady: ['pods of its workload are not Ready', 'pods of its workload were not Ready'],
    Down: [`${workload.name} is down`, `${workload.name} was down`],
  }[type];
  const link = type === 'Down' ? 'which may be its backend' : 'as when a backend is down';
  return isOver
    ? `grew while ${past} a few minutes ago, ${link}`
    : `grows while ${present}, ${link}`;
};
