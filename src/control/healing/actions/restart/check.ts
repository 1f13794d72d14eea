// SPDX-License-Identifier: Apache-2.0
/**
 * Collects the data for verifying the restart of a leaking pod: the replacement, then its memory samples. verify.ts
 * judges them.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { type ObservedPod, observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type {
  VerifyInput,
  VerifyRequest,
  VerifyResponse,
  VerifyResult,
} from '../../execute/action.ts';
import { evaluateReplacement, measure, type ReplacementFacts, type SampleFacts } from './verify.ts';

const ask = (as: string, question: VerifyRequest): VerifyResult => ({ kind: 'ask', as, question });

const actedAtMs = ({ status, metadata }: HealingAction): UnixMs =>
  Date.parse(status?.actedAt ?? metadata.creationTimestamp);

/** The samples of the quantity that the evidence was about. */
const samplesIn = (answer: VerifyResponse, { spec }: HealingAction): SampleFacts | null => {
  if (answer.kind !== 'samples') return null;
  const row = answer.quantities.find(({ quantity }) => quantity === spec.cause.quantity);
  if (row === undefined || row.count === 0) return null;
  const { count, newestMs, floorBytes, floorMs } = row;
  return { count, newestMs, floorBytes, floorMs };
};

/** Lets verify.ts judge the collected data, and adds to a final result the measurements that the status shows. */
const conclude = (
  check: VerifyInput,
  collected: Pick<ReplacementFacts, 'pod' | 'samples'>,
): VerifyResult => {
  const { record, elapsedMs, watchedMs, nowMs } = check;
  const { uid = '', readyAt = '' } = record.status?.replacement ?? {};
  const result = evaluateReplacement({
    spec: record.spec,
    ...collected,
    elapsedMs,
    watchedMs,
    nowMs,
    replacement: { uid, readyAtMs: Date.parse(readyAt) },
    actedAtMs: actedAtMs(record),
  });
  if (result.kind === 'continue') return result;
  const { afterTimeToOomMs: after, ...end } = result;
  const before = measure(record.spec, 'lower80TimeToOomMs');
  const { samples } = collected;
  const measurements = {
    samples: samples?.count ?? 0,
    ...(samples === null ? {} : { newestSampleAt: new Date(samples.newestMs).toISOString() }),
    ...(before === null ? {} : { beforeTimeToOom: humanDuration(before) }),
    ...(after === null ? {} : { afterTimeToOom: humanDuration(after) }),
  };
  return { ...end, measurements };
};

/** The time from which samples reflect the restart. */
const sinceOf = (record: HealingAction, { facts }: ObservedPod): UnixMs => {
  const { container } = record.spec.target;
  const startedAtMs = facts.containers.find(({ name }) => name === container)?.startedAtMs;
  return Math.max(actedAtMs(record), startedAtMs ?? 0);
};

/** Evaluates the replacement, or requests the data that is still missing. */
export const checkLeak = (input: VerifyInput): VerifyResult => {
  const { record, answers } = input;
  const { namespace, container } = record.spec.target;
  const { pod: read, samples } = answers;
  const name = record.status?.replacement?.name;
  if (name === undefined) return conclude(input, { pod: null, samples: null });
  if (read === undefined) {
    const place = { group: '', version: 'v1', resource: 'pods', namespace, name };
    return ask('pod', { kind: 'read', request: { verb: 'get', ...place } });
  }
  const pod = read.kind === 'object' ? observedPod(read.object) : null;
  if (pod === null) return conclude(input, { pod: null, samples: null });
  if (samples === undefined) {
    const about = { podUid: pod.facts.uid, container, sinceMs: sinceOf(record, pod) };
    return ask('samples', { kind: 'query', query: { kind: 'samples', ...about } });
  }
  return conclude(input, { pod, samples: samplesIn(samples, record) });
};
