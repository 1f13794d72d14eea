// SPDX-License-Identifier: Apache-2.0
/** A leak may last for days, and fails no request while there is memory left. It must not hide what does. */
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { type Finding, isEstablished, natureOf } from './finding.ts';

/** Garbage collection and reclaim may stall a process that is this close to its limit. */
const NEARLY_FULL = { share: 0.85, leftMs: 180_000 } as const;

const hadRoom = ({ measures, newestSampleMs, window }: Evidence, atMs: number): boolean => {
  const { floorBytes = Infinity, limitBytes = 0, slopeBytesPerSecond = 0 } = measures;
  const { ttoMedianTimeToOomMs = 0, restartCount = 0 } = measures;
  const agoMs = newestSampleMs - atMs;
  // The previous run of the container may have been killed then.
  if (restartCount > 0 && atMs < window.fromMs + NEARLY_FULL.leftMs) return false;
  return (
    floorBytes - (slopeBytesPerSecond * agoMs) / 1_000 < NEARLY_FULL.share * limitBytes &&
    ttoMedianTimeToOomMs + agoMs > NEARLY_FULL.leftMs
  );
};

/** Drops the leaks of each service whose own failures began while it had enough memory. */
export const withoutEarlyLeaks = (
  findings: readonly Finding[],
  firing: readonly Evidence[],
): readonly Finding[] =>
  findings.filter(({ family, at }) => {
    if (family !== 'leak') return true;
    const own = findings.filter((each) => each.at === at && isEstablished(each));
    const failures = own.filter((each) => natureOf(each) === 'failure' && !each.isFading);
    if (failures.length === 0 || own.some((each) => each.family === 'crash')) return true;
    const onsetMs = Math.min(...failures.map((each) => each.onsetMs));
    return firing
      .filter(({ symptom, subject }) => !symptom && subject.workload?.uid === at.workload?.uid)
      .some((leak) => !hadRoom(leak, onsetMs));
  });
