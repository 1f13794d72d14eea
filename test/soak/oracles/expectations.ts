// SPDX-License-Identifier: Apache-2.0
/** What can be expected of an operator. These rules read only the episode and its schedule. */
import { NEAR_S } from '../draw.ts';
import {
  type Episode,
  hasAnalysis,
  holdsState,
  isPrivileged,
  isScraped,
  isTraced,
  rateOf,
  type Service,
  serviceOf,
  withDependencies,
} from '../episode.ts';
import { kindOf } from '../events/index.ts';
import { BESIDE_HEAP } from '../world/memory.ts';
import { neighboursOf, overlaps, type Scheduled } from './schedule.ts';

/** A plain fault must be healed so long after it could be seen. */
export const HEALED_WITHIN_S = 600;
/** A fault that hurts for so long must have an Incident. */
const HURTS_S = 300;
/** Harmed requests a minute that the telemetry must show. */
export const ENOUGH_PER_MINUTE = 15;
/** "In the very seconds", unless Prometheus cannot resolve that. */
const SAME_MOMENT_S = 10;

/** The policy evicts at most one pod of a workload in this time. */
const COOLDOWN_S = 600;

interface Plan {
  readonly episode: Episode;
  readonly schedule: readonly Scheduled[];
}

const cannotStart = ({ variant }: Scheduled): boolean =>
  variant === 'crash' || variant === 'missing-image';

const isBadFromTheStart = ({ kind, variant }: Scheduled): boolean =>
  kind === 'bad-release' && variant !== 'leak';

/** The requests a second that a service's own telemetry shows. */
const observedRate = ({ episode, schedule }: Plan, { name, telemetry, rps }: Service): number => {
  const isMixed = schedule.some(
    ({ kind, variant }) => kind === 'namesake' && variant === 'unmatched',
  );
  const all = rateOf(episode, name);
  const rates = {
    traces: all * episode.sampled,
    'traces+metrics': all,
    prometheus: all,
    'prom-client': all,
    cadvisor: 0,
    none: 0,
  };
  // Series that name no pod cannot be told from those of the other cluster.
  return telemetry === 'ingress' ? (isMixed ? 0 : rps) : rates[telemetry];
};

const isVisible = (plan: Plan, event: Scheduled): boolean => {
  const { variant, size, spec } = event;
  const harmed = { errors: size, 'one-route': 1 / spec.routes }[variant] ?? 1;
  return cannotStart(event) || 60 * harmed * observedRate(plan, spec) >= ENOUGH_PER_MINUTE;
};

/** When a bad release could first be seen. */
export const visibleFromS = (event: Scheduled): number =>
  cannotStart(event) ? event.atS : event.firstServesS;

/** Says what makes it hard to roll a bad release back without approval; `null`: nothing. */
export const whyHardRelease = (plan: Plan, event: Scheduled): string | null => {
  const fromS = visibleFromS(event);
  const { mode, permissions, seconds } = plan.episode;
  if (mode !== 'Auto') return 'mode is not Auto';
  if (permissions === 'default') return 'no permission to roll back';
  if (permissions === 'rollback') return 'no permission to read ConfigMaps';
  if (!isBadFromTheStart(event)) return 'release that leaks';
  if (!isVisible(plan, event)) return 'few observed requests';
  if (fromS + HURTS_S > Math.min(event.replacedS, seconds)) return 'replaced within five minutes';
  return neighboursOf(plan.episode, plan.schedule, event).some((other) =>
    overlaps(other, event.atS - NEAR_S, fromS + NEAR_S),
  )
    ? 'beside another event'
    : whyIncurable(plan, event);
};

/** Every request to the service fails while the event lasts. */
const failsAll = ({ kind, variant }: Scheduled): boolean =>
  kind === 'outage' ||
  kind === 'scale-to-zero' ||
  ['address', 'wrong-address', 'all'].includes(variant);

/** A request ends with its first failed call, so a service gets none while each caller fails before it calls. */
const isStarved = (episode: Episode, name: string, failing: string): boolean =>
  serviceOf(episode, name).rps === 0 &&
  episode.services
    .filter(({ calls }) => calls.includes(name))
    .every(
      ({ name: caller, calls }) =>
        caller === failing ||
        isStarved(episode, caller, failing) ||
        calls
          .slice(0, calls.indexOf(name))
          .some((earlier) => withDependencies(episode, earlier).includes(failing)),
    );

/** Callers with spans, or an ingress controller, see enough requests hang for five minutes, and nothing else happens. */
export const isPlainHang = ({ episode, schedule }: Plan, event: Scheduled): boolean => {
  const { kind, spec, size, atS, forS } = event;
  const traced = episode.services
    .filter((each) => isTraced(each) && each.calls.includes(spec.name))
    .reduce((sum, { name }) => sum + rateOf(episode, name) * episode.sampled, 0);
  const seen = spec.telemetry === 'ingress' ? spec.rps : traced;
  return (
    kind === 'hanging-requests' &&
    spec.telemetry !== 'none' &&
    60 * size * seen >= ENOUGH_PER_MINUTE &&
    forS >= HURTS_S &&
    !schedule.some((other) => other !== event && overlaps(other, atS - NEAR_S, atS + HURTS_S))
  );
};

/** It cannot start, or visibly hurts, and the operator can watch that for five minutes on end. */
export const mustBeReported = (plan: Plan, event: Scheduled): boolean => {
  if (!isBadFromTheStart(event) || !isVisible(plan, event)) return false;
  const endS = Math.min(event.replacedS, plan.episode.seconds);
  const hides = (other: Scheduled): boolean =>
    other.changes === 'sight' ||
    (other.kind === 'scale-to-zero' && other.service === event.service) ||
    (!cannotStart(event) &&
      failsAll(other) &&
      isStarved(plan.episode, event.service, other.service));
  const outages = plan.schedule.filter((other) => hides(other) && overlaps(other, event.atS, endS));
  const fromS = Math.max(visibleFromS(event), ...outages.map(({ untilS }) => untilS));
  // A release whose pods do not start hurts nobody, so it has the Deployment's progress deadline.
  return endS - fromS >= (cannotStart(event) ? HEALED_WITHIN_S : HURTS_S);
};

/** As docs/reference/leaks.md defines it: time to Ready, grace period, sample interval, and metrics.k8s.io. */
const replacementS = ({ intervals, pullS = 2 }: Episode, spec: Service): number =>
  pullS + spec.startS + 3 + 30 + (isScraped(spec) ? intervals.scrapeS : intervals.kubeletS) + 30;

export const isLeak = ({ kind, variant }: Pick<Scheduled, 'kind' | 'variant'>): boolean =>
  kind.startsWith('leak') || variant === 'leak';

/** The leak is observed for five minutes before it would kill, and no rollout, node trouble or outage is in the way until `untilS`. */
export const isPlainLeakIn = (
  mode: Episode['mode'],
  { episode, schedule }: Plan,
  event: Scheduled,
  untilS = Math.max(event.killS, event.atS + event.forS),
): boolean => {
  const { spec, atS, killS } = event;
  const isInTheWay = (other: Scheduled): boolean =>
    other !== event &&
    other.touches.includes(spec.name) &&
    !['requests', 'memory'].includes(other.changes) &&
    overlaps(other, killS - HURTS_S, untilS);
  return (
    isLeak(event) &&
    episode.mode === mode &&
    spec.telemetry !== 'none' &&
    killS < Infinity &&
    killS - atS >= HURTS_S &&
    !schedule.some(isInTheWay)
  );
};

/** It cannot surge, and so has fewer Ready pods at some moment than the policy's `minHealthy` of 51 % allows. */
const breaksMinHealthy = ({ strategy, replicas }: Service, isRollout: boolean): boolean =>
  (strategy === 'recreate' && isRollout) || (!canSurge(strategy) && replicas < 3);

export const canSurge = (strategy: Service['strategy']): boolean =>
  strategy === 'default' || strategy === 'surge';

const whoElseActs = (event: Scheduled): string | null => {
  const { spec } = event;
  if (spec.controller?.kind === 'Cluster') return 'its own operator';
  if (isPrivileged(spec) || (isLeak(event) && holdsState(spec))) return 'an approver';
  return hasAnalysis(spec) && !isLeak(event) ? 'its own analysis' : null;
};

/** Says why the recommended policy cannot cure a plain fault; `null`: it can. */
const whyIncurable = ({ episode, schedule }: Plan, event: Scheduled): string | null => {
  const { spec, kind, atS, killS } = event;
  const other = whoElseActs(event);
  if (other !== null) return `left to ${other}`;
  if (breaksMinHealthy(spec, !isLeak(event))) return 'refused by minHealthy';
  if (!isLeak(event)) return null;
  const isOneOfSeveral =
    kind !== 'leak' ||
    schedule.some(
      (other) =>
        other !== event &&
        isLeak(other) &&
        other.spec === spec &&
        Math.abs(other.killS - killS) < COOLDOWN_S,
    );
  if (!canSurge(spec.strategy) && isOneOfSeveral) return 'refused by the cooldown';
  if (spec.ceiling === null) return null;
  // Only Go's ceiling covers the whole process. Other runtimes may need most of what is left beside the heap.
  const beyondDoubt = (1 - spec.ceiling.share) * (spec.ceiling.by === 'GOMEMLIMIT' ? 1 : 0.2);
  const leftS = (beyondDoubt / (1 - spec.usualMemory)) * (killS - atS);
  return leftS < 2 * replacementS(episode, spec) ? 'hidden below a ceiling' : null;
};

/** Says what makes it hard to replace a leaking pod in time without approval; `null`: nothing. */
export const whyHardLeak = (plan: Plan, event: Scheduled): string | null => {
  if (plan.episode.mode !== 'Auto') return 'mode is not Auto';
  if (event.spec.telemetry === 'none') return 'no telemetry';
  if (event.killS - event.atS < HURTS_S) return 'kills within five minutes';
  return isPlainLeakIn('Auto', plan, event) ? whyIncurable(plan, event) : 'beside another event';
};

/** A heap fills after an OOM kill that could not be prevented, and a previous kill is evidence of a leak. */
export const followsKill = (plan: Plan, { spec }: Scheduled, atS: number): boolean =>
  spec.ceiling !== null &&
  plan.schedule.some(
    (other) =>
      isLeak(other) &&
      other.spec === spec &&
      other.killS <= atS &&
      whyHardLeak(plan, other) !== null,
  );

/** An unseen fault begins as the last old pod of this rollout goes, which looks exactly like a bad release. */
export const isMaskedRollout = ({ episode, schedule }: Plan, event: Scheduled): boolean => {
  const marginS = isScraped(event.spec) ? episode.intervals.scrapeS : SAME_MOMENT_S;
  const fromS = event.oldGoneS - marginS;
  // New pods that have already served well speak for the release.
  const toS =
    Math.min(Math.max(event.oldGoneS, event.firstServesS), event.firstServesS + marginS) + marginS;
  return (
    event.changes === 'template' &&
    toS < Infinity &&
    neighboursOf(episode, schedule, event).some(
      (other) =>
        other.atS >= fromS &&
        other.atS <= toS &&
        kindOf(other).isUnseenFault?.(episode, other) === true,
    )
  );
};

/** These make the requests of a service fail, or slow them, in its own pods. */
const HARMFUL = new Set([
  'bad-flag',
  'bad-config-map',
  'hanging-requests',
  'overload',
  'frozen-pod',
  'bad-node',
]);

/**
 * The containers of a sound release exit while it takes capacity away, or while its own pods fail requests. The operator
 * is meant not to wait then. A Job that still runs explains the exits, so it must ask.
 */
export const isCostlyWait = ({ schedule }: Plan, event: Scheduled, atS: number): boolean => {
  if (event.kind !== 'waiting-release' || atS > event.untilS) return false;
  if (event.variant === 'migration-job' && atS <= event.atS + event.size) return false;
  const failsRequests = schedule.some(
    (other) =>
      HARMFUL.has(other.kind) &&
      other.touches.includes(event.service) &&
      overlaps(other, atS - NEAR_S, atS),
  );
  return event.shortS <= atS || (event.firstServesS <= atS && failsRequests);
};

/**
 * Healthy memory without a declared ceiling rises until less than twice the replacement time is left.
 * @param startS how long a replacement takes to start, which a release may have changed
 */
export const isMaskedCache = (
  { episode }: Plan,
  { kind, spec, size, forS }: Scheduled,
  startS = spec.startS,
): boolean => {
  const isUndeclaredHeap = kind === 'heap-grows' && spec.heap !== undefined;
  const level = isUndeclaredHeap ? spec.heap.share + BESIDE_HEAP : size;
  const leftS = ((1 - level) / (level - spec.usualMemory)) * forS;
  return (
    (kind === 'cache-fills' || isUndeclaredHeap) &&
    spec.ceiling === null &&
    leftS < 2 * replacementS(episode, { ...spec, startS })
  );
};
