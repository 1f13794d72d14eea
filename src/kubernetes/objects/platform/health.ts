// SPDX-License-Identifier: Apache-2.0
/** The one rule for conditions, by the API conventions of Kubernetes. It needs no knowledge of a kind. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { at, countAt, listAt, textAt, textsAt, timeAt } from '../raw-json.ts';
import { type Condition, conditionsOf, conditionText, type Dialect } from './conditions.ts';

/** From the most certain. `Unclear`: it is not well, and its reason says neither that it has failed nor that it is on its way. */
const STATES = ['Failed', 'Unclear', 'Progressing'] as const;

export interface Trouble {
  readonly state: (typeof STATES)[number];
  /** The type of the condition. */
  readonly type: string;
  readonly text: string;
  /** `null`: the object does not say. */
  readonly sinceMs: UnixMs | null;
  /** The condition is Unknown, as during an attempt. */
  readonly isUndecided?: boolean;
}

/** Reasons are identifiers that controllers choose freely, but from few words. */
const FAILED =
  /fail|error|exception|^err|invalid|expired|denied|forbidden|unauthori|refused|rejected|exceeded|timeout|timedout|unreachable|not(?:found|allowed|permitted)|missing(?!data)|nomatching|unsupported|conflict|crash|broken|lost|^bad/i;
const INTENDED =
  /suspend|paused|hibernat|stopped|halted|disabled|inactive|idle|standby|dormant|sleeping|queued|scaled(?:tozero|down)|notraffic|approv|waiting ?for ?user|upgrade delayed|^BackupStarted$|firstconsumer|^(?:pod)?(?:completed?|succeeded|finished|cancell?ed|terminated)$|^backoff(?:both|up|down)/i;
const PROGRESSING =
  /progress|pending|wait|creating|deleting|provisioning|initiali[sz]ing|reconciling|starting|installing|updating|upgrading|deploying|scaling|restoring|issuing|scheduled|setting up|applying|being restarted|^DependencyNotReady$/i;
const WORKING = /(?:Reconciling|Progressing|Issuing|Creating|Updating)$/;
const RESTING = /(?:Paused|Suspended|Hibernated|Hibernating|hibernation|Stopped|^Ignored)$/;
/** An HPA calls it a failure that new pods have no metrics yet. */
const TOO_NEW = /no metrics returned|did not receive metrics/;
const PAUSING = /\/(?:paused?|pause-reconciliation|hibernation)$/;

const isResting = (raw: object, conditions: readonly Condition[]): boolean =>
  ['suspend', 'suspended', 'paused', 'pause', 'stopped', 'shutdown'].some(
    (each) => at(raw, 'spec', each) === true,
  ) ||
  ['active', 'enabled', 'running'].some((each) => at(raw, 'spec', each) === false) ||
  at(raw, 'spec', 'replicas') === 0 ||
  ['phase', 'state', 'printableStatus'].some((each) =>
    INTENDED.test(textAt(raw, 'status', each)),
  ) ||
  conditions.some(({ type, status }) => status === 'True' && RESTING.test(type)) ||
  Object.entries(textsAt(raw, 'metadata', 'annotations')).some(
    ([key, value]) => PAUSING.test(key) && value !== 'false' && value !== 'off',
  );

/** A retry follows a failure, and a kind like a Deployment stays Progressing once its rollout is complete. */
const isAtWork = (raw: object, conditions: readonly Condition[]): boolean =>
  PROGRESSING.test(textAt(raw, 'status', 'phase')) ||
  conditions.some(
    ({ type, status, reason }) =>
      status === 'True' && WORKING.test(type) && !/(?:Retry|Available)$/.test(reason),
  );

const stateOf = (
  { type, status, reason, raw }: Condition,
  isWorking: boolean,
): Trouble['state'] => {
  // KEDA says Unknown if some of its triggers fail.
  if (status === 'Unknown' && /(?:Error|Failed)$/.test(reason)) return 'Unclear';
  if (status === 'Unknown' || at(raw, 'severity') === 'Info') return 'Progressing';
  if (TOO_NEW.test(textAt(raw, 'message'))) return 'Unclear';
  if (type === 'Stalled' || [reason, type, status].some((each) => FAILED.test(each)))
    return 'Failed';
  return isWorking || PROGRESSING.test(reason) ? 'Progressing' : 'Unclear';
};

const editedMs = (raw: object): UnixMs | null =>
  listAt(raw, 'metadata', 'managedFields')
    .filter((each) => at(each, 'fieldsV1', 'f:spec') !== undefined)
    .reduce<number>((most, each) => Math.max(most, timeAt(each, 'time') ?? 0), 0) || null;

/** Flux has -1 until its first success, and some controllers record a generation only when they succeed. */
const isOutdated = (raw: object, condition?: Condition): boolean => {
  if ((condition?.sinceMs ?? 0) > (editedMs(raw) ?? Infinity)) return false;
  const observed = countAt(
    condition?.raw,
    countAt(raw, 0, 'status', 'observedGeneration'),
    'observedGeneration',
  );
  return observed > 0 && observed < countAt(raw, 0, 'metadata', 'generation');
};

/** `Well` includes what rests on purpose; `undefined`: it has no condition that says. */
export const healthOf = (
  raw: object,
  { good, bad, read }: Dialect,
): Trouble | 'Well' | undefined => {
  const conditions = conditionsOf(raw, read);
  if (isResting(raw, conditions)) return 'Well';
  const createdMs = timeAt(raw, 'metadata', 'creationTimestamp') ?? 0;
  const isWorking = isAtWork(raw, conditions);
  const failing = conditions
    .filter(
      ({ type, status, isFailure }) =>
        isFailure ||
        (status === 'True'
          ? bad.test(type)
          : /^(?:False|Unknown)$/.test(status) && good.test(type)),
    )
    .filter(
      (each) =>
        !isOutdated(raw, each) ||
        conditions.every((other) => other.type !== each.type || isOutdated(raw, other)),
    )
    .filter(({ reason }) => FAILED.test(reason) || !INTENDED.test(reason));
  const [first, second] = failing
    .filter((each) => !isOutdated(raw, each))
    .map((each) => ({ ...each, state: stateOf(each, isWorking) }))
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  if (first !== undefined) {
    const { state, type, sinceMs } = first;
    const shown = second && second.reason !== first.reason ? [first, second] : [first];
    // The default conditions of the Gateway API are from 1970.
    return {
      state,
      type,
      text: shown.map(conditionText).join('; '),
      sinceMs: sinceMs === null ? null : Math.max(sinceMs, createdMs),
      ...(first.status === 'Unknown' && { isUndecided: true }),
    };
  }
  if (failing.length === 0 && !conditions.some(({ type }) => good.test(type))) return undefined;
  if (failing.length === 0 && !(isOutdated(raw) && editedMs(raw))) return 'Well';
  const before = failing[0] ? `; before that, ${conditionText(failing[0])}` : '';
  const text = `its controller has not observed its latest change${before}`;
  return { state: 'Progressing', type: '', text, sinceMs: editedMs(raw) };
};
