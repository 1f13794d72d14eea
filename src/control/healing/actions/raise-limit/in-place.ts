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

/** Parses the JSON patch that an intent stores as text. */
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

/** Returns `almost` the amount: one MiB or one millicore less. */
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
  const wasOomKilled = oomRunMs(facts) !== undefined;
  const value = wasOomKilled ? justBelow(resource, proposed) : proposed;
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

/** Finds the stage from the limit in the pod's spec, the old limit and the new one, all in MiB or millicores. */
const stageOf = (specLimit: number, oldLimit: number, newLimit: number): Stage | undefined => {
  if (specLimit === oldLimit) return 'untouched';
  if (specLimit === newLimit) return 'raised';
  return specLimit === newLimit - 1 ? 'almost' : undefined;
};

const progressOf = ({ record: { spec } }: TrialInput, pod: ObservedPod): Progress => {
  const { type, current = '', proposed = '' } = spec.raisedLimit ?? {};
  const resource: Resource = type === 'Cpu' ? 'cpu' : 'memory';
  const container = pod.facts.containers.find(({ name }) => name === spec.target.container);
  const inWholeUnits = (amount: number | null) => stepsIn(resource, amount ?? 0);
  const actual = limitOf(resource, container);
  // The spec differs from the actual limit only while a resize is pending.
  const specLimit = inWholeUnits(pod.pendingLimits?.[`${container?.name}/${resource}`] ?? actual);
  return {
    texts: { current, proposed, almost: justBelow(resource, proposed) },
    stage: stageOf(
      specLimit,
      inWholeUnits(parseQuantity(current)),
      inWholeUnits(parseQuantity(proposed)),
    ),
    isApplied: inWholeUnits(actual) === specLimit,
    isRunning: typeof container?.startedAtMs === 'number',
    write: (value) => {
      // Every pod gets the patch that was recorded for the first one, with the amount replaced.
      const body = operationsOf(spec.intents[0]).map((operation) =>
        operation.op === 'add' ? { ...operation, value } : operation,
      );
      return { kind: 'write', intent: resizeIntent(pod.facts, body) };
    },
  };
};

const currentPod = ({ pods, current }: TrialInput) =>
  pods.find(({ facts }) => facts.uid === current.uid && !facts.deleting);

/**
 * Returns the kubelet's reason if the resize is given up: at once if it is Infeasible, and for any other reason after
 * `DEFERRED_MS`. `null` means that it may still be applied.
 */
const kubeletRefusal = ({ nowMs, current }: TrialInput, { resizeObstacle }: ObservedPod) => {
  const isLate = nowMs - Date.parse(current.since) >= DEFERRED_MS;
  return resizeObstacle && (resizeObstacle.isFinal || isLate) ? resizeObstacle.text : null;
};

export const inPlace: TrialRemedy = {
  rulesOut: () => 'a limit of that size is not what the container lacks',
  // A trial against OOM kills also fails if the pod crashes for another reason. Unless the container was killed again
  // during the trial, that failure says nothing about the limit.
  whyUntested: ({ record: { spec, status }, current }, { facts }) => {
    const { container } = spec.target;
    const end = facts.containers.find(({ name }) => name === container)?.lastTermination;
    // The kubelet gives whole seconds, so an exit may be dated up to a second too early.
    const sinceMs = Date.parse((status?.trial?.pod ?? current).since) - 1_000;
    // Some runtimes report an OOM kill as a plain SIGKILL, which is `isStopped`.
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
  // Called repeatedly. Each call returns the next step from `untouched` to `raised`, by way of `almost` if the
  // container is not running.
  apply: (input) => {
    const pod = currentPod(input);
    const { name } = input.current;
    if (pod === undefined)
      return { kind: 'stop', reason: 'TargetChanged', what: `pod ${name} was deleted` };
    const { stage, isApplied, isRunning, texts, write } = progressOf(input, pod);
    // The first pod was resized before the trial began, so only another client can have restored its old limit.
    const wasSetBack = stage === 'untouched' && pod.facts.uid === input.record.spec.target.uid;
    const hasForeignLimit = stage === undefined;
    if (hasForeignLimit || wasSetBack)
      return {
        kind: 'stop',
        reason: 'TargetChanged',
        what: `another client has resized pod ${name}`,
      };
    if (stage === 'untouched') return write(isRunning ? texts.proposed : texts.almost);
    // The spec has one of our limits. Nothing more is written until the kubelet has applied it.
    const refusal = isApplied ? null : kubeletRefusal(input, pod);
    if (refusal !== null)
      return {
        kind: 'stop',
        reason: 'Refused',
        what: `the kubelet did not resize pod ${name} (${refusal})`,
      };
    if (!isApplied) return { kind: 'wait', what: `the kubelet has not resized pod ${name}` };
    if (stage === 'raised') return { kind: 'applied', pod };
    // The stage is `almost`. The second resize updates the pod's cgroup only while the container runs.
    return isRunning
      ? write(texts.proposed)
      : { kind: 'wait', what: `the container of pod ${name} does not keep running` };
  },
  // The undo ends as soon as the spec has the old limit. It does not wait for the kubelet, which may never apply that
  // limit, because it does not lower a memory limit below the usage.
  putBack: (input) => {
    const pod = currentPod(input);
    if (pod === undefined) return null;
    const { stage, texts, write } = progressOf(input, pod);
    return stage === 'almost' || stage === 'raised' ? write(texts.current) : null;
  },
};
