// SPDX-License-Identifier: Apache-2.0
/** Runs the rules of the platform in the operator, and remembers since when each finding has been there. */

import type { HealingPolicy } from '../../../../api/healing-policy.ts';
import type { Violation } from '../../../../api/incident.ts';
import { UNAVAILABLE_DEFAULTS } from '../../../../api/unavailable.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import type { HealingOptions, HealingPorts } from '../../ports.ts';
import type { Finding } from '../availability/finding.ts';
import type { Lookups } from '../availability/lookups.ts';
import { FailingRoutes } from '../failing-routes/failing-routes.ts';
import { AFTERMATH_MS, type Harm, isAftermath } from './aftermath.ts';
import { DNS_HARMS_WITHIN_MS, DNS_LISTS } from './dns.ts';
import {
  type ExaminedWorkload,
  kubectl,
  type PlatformFinding,
  SETTLE_MS,
  type View,
} from './finding.ts';
import { ObjectPoll } from './object-poll.ts';
import { emptyRoutes } from './routes.ts';
import { causesOfVictims, hasLasted, objectKey, platformFindings } from './rules.ts';
import { ServiceOwners } from './service-owners.ts';
import { slowCrashLoop } from './slow-crashes.ts';

/** A fault that pauses for less, as a controller's retry or a crash loop does, is the same fault. */
export const CALM_MS = 60_000;
/** No tenant's `after` may decide when a shared fault counts. */
const AFTER_MS = durationMs(UNAVAILABLE_DEFAULTS.after);

/** These follow from pods, which are watched. */
const POD_BASED_REASONS = ['NoBackend', 'DnsUnavailable', 'SlowCrashLoop', 'PodsFailOnNode'];

/** These follow from telemetry. */
const PROXY_BASED_REASONS = ['RouteFailing', 'ProxyFailing'];

/** A trigger `unavailable`, with the workloads of its policy. */
export interface Watcher {
  readonly policy: HealingPolicy;
  readonly platform: boolean;
  readonly afterMs: number;
  readonly subjects: readonly ExaminedWorkload[];
}

type Options = Pick<HealingOptions, 'operatorNamespace' | 'platformKinds'> & {
  readonly watchNamespaces?: readonly string[];
};

export type DatedFinding = PlatformFinding & { readonly sinceMs: UnixMs };

/** Empty if the Incident is of another sort. */
export const keyOfIncident = ({ spec }: Violation): string =>
  'objectRef' in spec ? objectKey({ ...spec.subject.workload, ...spec.objectRef }) : '';

/** The DNS and a trusted proxy belong to everyone, although they have a namespace. */
export const isShared = ({ object, reason }: PlatformFinding): boolean =>
  object.namespace === '' || reason === 'DnsUnavailable' || reason === 'ProxyFailing';

const byUid = (watchers: readonly Watcher[]): ReadonlyMap<string, ExaminedWorkload> =>
  new Map(
    watchers.flatMap(({ subjects }) =>
      subjects.map((each) => [each.workload.ref.uid, each] as const),
    ),
  );

const namespacesIn = (watchers: readonly Watcher[]) =>
  new Set(watchers.map(({ policy }) => policy.metadata.namespace));

const unseenDnsPods = (lookups: Lookups, sees: View['sees']): View['dnsPods'] => {
  for (const { namespace, labelSelector } of DNS_LISTS) {
    const pods = sees(namespace) ? [] : lookups.pods(namespace, labelSelector);
    if (pods?.length !== 0) return pods ?? [];
  }
  return [];
};

export class PlatformWatch {
  readonly #poll: ObjectPoll;
  readonly routes: FailingRoutes;
  /** What has lasted, and is there now. */
  findings: readonly DatedFinding[] = [];
  watchers: readonly Watcher[] = [];
  failingNodes: ReadonlySet<string> = new Set();
  readonly #ports: ControllerPorts;
  readonly #options: Options;
  readonly #owners = new ServiceOwners();
  /** Also what has not lasted yet, or has paused. */
  readonly #seen = new Map<
    string,
    { readonly finding: DatedFinding; readonly seenMs: UnixMs; readonly isDue: boolean }
  >();
  #subjects: ReadonlyMap<string, ExaminedWorkload> = new Map();
  #causes: ReadonlyMap<string, PlatformFinding> = new Map();
  /** By the uid of each recent victim. */
  readonly #harms = new Map<string, Harm>();
  #signs = { lost: 0, refused: 0 };

  constructor(ports: ControllerPorts & Pick<HealingPorts, 'analysis'>, options: Options) {
    this.routes = new FailingRoutes(ports);
    this.#ports = ports;
    this.#options = options;
    this.#poll = new ObjectPoll(ports, options.platformKinds ?? []);
  }

  /** Routes are followed for every trigger, and the rest for those with `platform`. Only the leader reads. */
  look(watchers: readonly Watcher[], lookups: Lookups, isLeading: boolean): void {
    const { state } = this.#ports;
    const enabled = watchers.filter(({ platform }) => platform);
    [this.watchers, this.#subjects] = [watchers, byUid(enabled)];
    this.#owners.follow(state, namespacesIn(watchers), byUid(watchers));
    if (!isLeading) return;
    const open = this.#openKeys();
    const view = this.#viewOf(namespacesIn(enabled), lookups, open);
    if (enabled.length > 0) this.#read(view.subjects);
    const found =
      enabled.length > 0
        ? [...platformFindings(view), ...this.#slowCrashes(view, open)]
        : emptyRoutes(view);
    const seesAllNamespaces = view.allNamespaces !== undefined;
    // Without its date, a stopped DNS would be blamed for every later crash.
    const all = found.filter(({ note, reason }) => !note || reason === 'DnsUnavailable');
    const keys = new Set(all.map(({ object }) => objectKey(object)));
    // What the objects show says more. Of several findings for one object, the last is remembered.
    const failing = this.routes
      .findings({ open: this.#openKeys(PROXY_BASED_REASONS), seesAllNamespaces })
      .filter(({ object }) => !keys.has(objectKey(object)));
    this.#remember([...all, ...failing.toReversed()], open, view.nowMs);
    this.#rememberVictims(view.nowMs);
  }

  /** Says why no action on a workload can help. It does not wait until the cause has lasted, since a rollback would not. */
  readonly causeOf = (uid: string): string | undefined => {
    // The diagnosis knows lost nodes, and the pods elsewhere can still show a bad release.
    const all = [...this.#seen.values()]
      .map(({ finding }) => finding)
      .filter(({ reason }) => reason !== 'NodeNotReady');
    const subject = this.#subjects.get(uid);
    // Its symptom is newer than the last evaluation.
    const isNew = subject !== undefined && !subject.finding && subject.symptomMs === undefined;
    return (
      (
        causesOfVictims(all).get(uid) ??
        all.find(
          ({ reason, sinceMs }) =>
            isNew &&
            reason === 'DnsUnavailable' &&
            this.#ports.clock.wallMs() - sinceMs <= DNS_HARMS_WITHIN_MS,
        )
      )?.forVictims ?? this.#formerCauseOf(subject)
    );
  };

  #formerCauseOf(subject: ExaminedWorkload | undefined): string | undefined {
    const harm = subject && this.#harms.get(subject.workload.ref.uid);
    return harm && isAftermath(subject, harm)
      ? `it has not crashed since a fault of the platform (${harm.text})`
      : undefined;
  }

  #rememberVictims(nowMs: UnixMs): void {
    for (const [uid, { sinceMs, forVictims, reason }] of causesOfVictims(this.findings))
      if (forVictims && reason !== 'NodeNotReady')
        this.#harms.set(uid, { fromMs: sinceMs, untilMs: nowMs, text: forVictims });
    for (const [uid, { untilMs }] of this.#harms)
      if (Math.abs(nowMs - untilMs) >= AFTERMATH_MS) this.#harms.delete(uid);
  }

  /** Adds its cause to the finding of a victim. */
  explained(uid: string, finding: Finding): Finding {
    const cause = this.#causes.get(uid);
    if (cause?.forVictims === undefined) {
      const near = this.findings.find(({ victims }) =>
        victims?.some(({ workload }) => workload.uid === uid),
      );
      return near?.forVictims
        ? { ...finding, parts: undefined, message: `${finding.message}; also, ${near.forVictims}` }
        : finding;
    }
    const [{ kind, name }, shared] = [cause.object, isShared(cause)];
    return {
      ...finding,
      causedBy: { kind, name, shared },
      ...(finding.reason === 'NodeLost'
        ? { fix: `whoever runs the cluster must repair ${kind} ${name}: follow its Incident` }
        : { parts: undefined, message: `${cause.forVictims}: ${finding.message}` }),
    };
  }

  /** The policies that ask for the Incidents with a reason. */
  policiesFor(reason = ''): readonly HealingPolicy[] {
    if (PROXY_BASED_REASONS.includes(reason)) return this.routes.policies;
    return this.watchers.flatMap(({ platform, policy }) =>
      platform || reason === 'NoBackend' ? policy : [],
    );
  }

  /** How current the knowledge of a fault is; `undefined`: its kind is not read. */
  readingOf(
    object: Parameters<ObjectPoll['readingOf']>[0],
    reason = '',
  ): ReturnType<ObjectPoll['readingOf']> {
    if (PROXY_BASED_REASONS.includes(reason))
      return {
        state: this.routes.isKnown ? 'Read' : 'Unknown',
        readMs: this.#ports.clock.wallMs(),
      };
    return POD_BASED_REASONS.includes(reason)
      ? { state: 'Read', readMs: this.#ports.clock.wallMs() }
      : this.#poll.readingOf(object);
  }

  /** A tenant can write any object into an Incident of its own namespace. */
  #openKeys(reasons?: readonly string[]): ReadonlySet<string> {
    const isInPlace = ({ metadata, spec, status }: Violation): boolean =>
      'objectRef' in spec &&
      reasons?.includes(status?.platform?.reason ?? '') !== false &&
      [this.#options.operatorNamespace, spec.objectRef.namespace].includes(metadata.namespace);
    return new Set(
      this.#ports.state.violations().filter(isUnresolved).filter(isInPlace).map(keyOfIncident),
    );
  }

  #viewOf(enabled: ReadonlySet<string>, lookups: Lookups, open: ReadonlySet<string>): View {
    const { state, clock, shard } = this.#ports;
    const { watchNamespaces = [] } = this.#options;
    const sees = (namespace: string): boolean =>
      state.isCurrent(['pods', 'services'], namespace) &&
      shard?.namespaces().has(namespace) !== false;
    const readsDns = enabled.size > 0 && shard !== undefined && watchNamespaces.length === 0;
    return {
      state,
      sees,
      nowMs: clock.wallMs(),
      afterMs: AFTER_MS,
      settleMs: SETTLE_MS,
      nodeMs: SETTLE_MS,
      objects: this.#poll
        .objects()
        .filter(({ ref }) => ref.namespace === '' || enabled.has(ref.namespace)),
      subjects: [...this.#subjects.values()],
      namespaces: namespacesIn(this.watchers),
      eventsOf: lookups.eventsOf,
      dnsPods: readsDns ? unseenDnsPods(lookups, sees) : undefined,
      allNamespaces:
        shard === undefined && watchNamespaces.length === 0 ? state.namespaces() : undefined,
      seenSinceMs: (object) => this.#seen.get(objectKey(object))?.finding.sinceMs,
      isAbandoned: (service, route) =>
        this.#owners.isOwnerDeleted(state, service) ?? open.has(objectKey(route)),
    };
  }

  /** The cause should be known before its victims are reported. */
  #read(subjects: readonly ExaminedWorkload[]): void {
    const lost = subjects.filter(({ pods }) =>
      pods.some(({ trouble }) => trouble?.state === 'NodeLost'),
    ).length;
    const refused = subjects.filter(({ workload }) => workload.createFailure !== undefined).length;
    if (lost !== this.#signs.lost) this.#poll.hurry(/^nodes$/);
    if (refused !== this.#signs.refused) this.#poll.hurry(/webhookconfigurations$/);
    this.#signs = { lost, refused };
    this.#poll.round();
  }

  /** A leak or a crash loop that has an Incident needs no second one. */
  #slowCrashes({ subjects, nowMs }: View, open: ReadonlySet<string>): readonly PlatformFinding[] {
    return subjects.flatMap(({ workload: { ref }, pods }) => {
      const found = slowCrashLoop(pods, nowMs);
      if (found === undefined) return [];
      const { message, fix, command, sinceMs } = found;
      const isKnown = this.#ports.state
        .incidents(ref.namespace)
        .some(
          (each) =>
            each.spec.subject.workload.uid === ref.uid &&
            (isUnresolved(each) || Date.parse(each.status?.closedAt ?? '') > sinceMs),
        );
      if (isKnown && !open.has(objectKey(ref))) return [];
      const [impact, inspect] = [
        'each crash ends the requests under way',
        kubectl(command.split(' '), ref.namespace),
      ];
      return {
        object: ref,
        reason: 'SlowCrashLoop',
        level: 'Degraded',
        message,
        fix,
        impact,
        inspect,
        sinceMs: null,
        waitMs: SETTLE_MS,
      };
    });
  }

  #isDue(finding: DatedFinding): boolean {
    if (finding.waitMs === 0) return true;
    const { object, reason } = finding;
    const waits = this.watchers.flatMap(({ policy, afterMs }) =>
      policy.metadata.namespace === object.namespace ? afterMs : [],
    );
    const waitMs = isShared(finding)
      ? finding.waitMs
      : Math.max(finding.waitMs, Math.min(...waits));
    // It may have ended since its list was read.
    return hasLasted({ ...finding, waitMs }, this.readingOf(object, reason)?.readMs ?? 0);
  }

  #remember(found: readonly PlatformFinding[], open: ReadonlySet<string>, nowMs: UnixMs): void {
    for (const each of found) {
      const key = objectKey(each.object);
      const known = this.#seen.get(key);
      const before = known?.finding.reason === each.reason ? known : undefined;
      const finding = {
        ...each,
        sinceMs: Math.min(before?.finding.sinceMs ?? nowMs, each.sinceMs ?? nowMs),
      };
      const isDue = !each.note && (open.has(key) || this.#isDue(finding));
      this.#seen.set(key, { finding, seenMs: nowMs, isDue });
    }
    for (const [key, { seenMs }] of this.#seen)
      if (Math.abs(nowMs - seenMs) >= CALM_MS) this.#seen.delete(key);
    const due = [...this.#seen.values()].filter(({ isDue }) => isDue);
    this.findings = due.filter(({ seenMs }) => seenMs === nowMs).map(({ finding }) => finding);
    this.#causes = causesOfVictims(due.map(({ finding }) => finding));
    this.failingNodes = new Set(
      this.findings.flatMap(({ reason, object, doubt }) =>
        reason === 'PodsFailOnNode' && !doubt ? object.name : [],
      ),
    );
  }
}
