// SPDX-License-Identifier: Apache-2.0
/**
 * The trial of a higher limit on a running pod.
 *
 * A resize of a container that waits for its restart ends the back-off, but leaves the limit of the pod's cgroup as it
 * was, so the container is killed as before (kubernetes#138760). Such a container is therefore resized twice: first to
 * `almost` the new limit, which is one MiB less, and to the full limit once it runs, which updates that cgroup too.
 */
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { settingFields } from '../../diagnose/limits/edit.ts';
import {
  amountText,
  limitOf,
  RESOURCES,
  type Resource,
  stepsIn,
} from '../../diagnose/limits/resources.ts';
import { inPod, isGuaranteed, oomRunMs, resourceOf } from '../../diagnose/limits/target.ts';
import type { Intent } from '../../execute/action.ts';
import type { TrialInput, TrialRemedy, TrialStep } from '../../execute/trial/remedy.ts';
import type { RaiseLimitFacts } from './params.ts';
import { raisedLimit } from './size.ts';

type Operations = ReturnType<typeof settingFields>;

/** The kubelet retries a deferred resize when another pod leaves the node, which may be never. */
const DEFERRED_MS = 30_000;
const MAX_MESSAGE = 512;

export const operationsOf = (intent: Intent | undefined): Operations =>
  JSON.parse(intent?.body ?? '[]');

const resizeIntent = (
  { namespace, name, uid, resourceVersion }: PodFacts,
  body: Operations,
): Intent => ({
  seq: 0,
  verb: 'resize',
  path: `/api/v1/namespaces/${namespace}/pods/${name}/resize`,
  preconditions: { uid, resourceVersion },
  body: JSON.stringify(body),
});

const justBelow = (resource: Resource, amount: string): string =>
  amountText(resource, (parseQuantity(amount) ?? 0) - RESOURCES[resource].step);

/**
 * Plans the first write. A container that keeps being killed may not be running when the approval comes, so it gets
 * `almost` the limit.
 */
export const firstResize = (facts: RaiseLimitFacts): readonly Intent[] => {
  const resource = resourceOf(facts);
  const container = inPod(facts);
  const { proposed } = raisedLimit(facts);
  const amounts = isGuaranteed(facts) ? ['limits', 'requests'] : ['limits'];
  const fields = amounts.map((amount) => `resources.${amount}.${resource}`);
  const value = oomRunMs(facts) === undefined ? proposed : justBelow(resource, proposed);
  return container ? [resizeIntent(facts.target, settingFields(container, fields, value))] : [];
};

type Stage = 'untouched' | 'almost' | 'raised';

interface Progress {
  /** The limits of the three stages, as quantities. */
  readonly texts: Readonly<Record<'current' | 'almost' | 'proposed', string>>;
  /** Which limit the pod's spec has; `undefined` if someone else has set another. */
  readonly stage: Stage | undefined;
  /** The kubelet has applied the limit of the pod's spec. */
  readonly isApplied: boolean;
  readonly isRunning: boolean;
  /** Builds the step that gives the pod a limit. */
  write(limit: string): Extract<TrialStep, { kind: 'write' }>;
}

/** The amounts are in MiB or millicores. */
const stageOf = (wanted: number, from: number, to: number): Stage | undefined => {
  if (wanted === from) return 'untouched';
  if (wanted === to) return 'raised';
  return wanted === to - 1 ? 'almost' : undefined;
};

const progressOf = ({ record: { spec } }: TrialInput, pod: ObservedPod): Progress => {
  const { type, current = '', proposed = '' } = spec.raisedLimit ?? {};
  const resource: Resource = type === 'Cpu' ? 'cpu' : 'memory';
  const container = pod.facts.containers.find(({ name }) => name === spec.target.container);
  const steps = (amount: number | null) => stepsIn(resource, amount ?? 0);
  const actual = limitOf(resource, container);
  const wanted = steps(pod.pendingLimits?.[`${container?.name}/${resource}`] ?? actual);
  return {
    texts: { current, proposed, almost: justBelow(resource, proposed) },
    stage: stageOf(wanted, steps(parseQuantity(current)), steps(parseQuantity(proposed))),
    isApplied: steps(actual) === wanted,
    isRunning: typeof container?.startedAtMs === 'number',
    write: (value) => {
      const body = operationsOf(spec.intents[0]).map((operation) =>
        operation.op === 'add' ? { ...operation, value } : operation,
      );
      return { kind: 'write', intent: resizeIntent(pod.facts, body) };
    },
  };
};

const currentPod = ({ pods, current }: TrialInput) =>
  pods.find(({ facts }) => facts.uid === current.uid && !facts.deleting);

const kubeletRefusal = ({ nowMs, current }: TrialInput, { resizeObstacle }: ObservedPod) => {
  const { reason, message = '' } = resizeObstacle ?? {};
  const isDeferredTooLong = reason && nowMs - Date.parse(current.since) >= DEFERRED_MS;
  const isFinal = reason === 'Infeasible' || isDeferredTooLong;
  return isFinal ? `${reason}: ${message.slice(0, MAX_MESSAGE)}` : null;
};

export const inPlace: TrialRemedy = {
  rulesOut: () => 'a limit of that size is not what the container lacks',
  whyUntested: ({ record: { spec, status }, current }, { facts }) => {
    const { container } = spec.target;
    const end = facts.containers.find(({ name }) => name === container)?.lastTermination;
    // The kubelet gives whole seconds, and some runtimes report an OOM kill as a plain SIGKILL.
    const sinceMs = Date.parse((status?.trial?.pod ?? current).since) - 1_000;
    const wasKilled =
      end && end.finishedAtMs > sinceMs && (end.reason === 'OOMKilled' || end.isStopped);
    const testsOomKills = spec.raisedLimit?.type === 'Memory' && spec.trial?.measure === 'Survival';
    return testsOomKills && !wasKilled
      ? `container ${container} was not OOM-killed again, so look for a second fault in the pod's log`
      : null;
  },
  untreated: (input) =>
    input.pods.filter(
      (pod) =>
        !pod.facts.deleting &&
        pod.facts.phase === 'Running' &&
        progressOf(input, pod).stage === 'untouched',
    ),
  apply: (input) => {
    const pod = currentPod(input);
    const { name } = input.current;
    if (pod === undefined)
      return { kind: 'stop', reason: 'TargetChanged', what: `pod ${name} was deleted` };
    const { stage, isApplied, isRunning, texts, write } = progressOf(input, pod);
    // The first pod was resized before the trial began, so only another client can have restored its old limit.
    const wasSetBack = stage === 'untouched' && pod.facts.uid === input.record.spec.target.uid;
    if (stage === undefined || wasSetBack)
      return {
        kind: 'stop',
        reason: 'TargetChanged',
        what: `another client has resized pod ${name}`,
      };
    if (stage === 'untouched') return write(isRunning ? texts.proposed : texts.almost);
    const refusal = isApplied ? null : kubeletRefusal(input, pod);
    if (refusal !== null)
      return {
        kind: 'stop',
        reason: 'Refused',
        what: `the kubelet did not resize pod ${name} (${refusal})`,
      };
    if (!isApplied) return { kind: 'wait', what: `the kubelet has not resized pod ${name}` };
    if (stage === 'raised') return { kind: 'applied', pod };
    return isRunning
      ? write(texts.proposed)
      : { kind: 'wait', what: `the container of pod ${name} does not keep running` };
  },
  // The kubelet does not lower a memory limit below the usage, so nothing waits for it.
  putBack: (input) => {
    const pod = currentPod(input);
    if (pod === undefined) return null;
    const { stage, texts, write } = progressOf(input, pod);
    return stage === 'almost' || stage === 'raised' ? write(texts.current) : null;
  },
};
