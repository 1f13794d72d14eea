// SPDX-License-Identifier: Apache-2.0
/**
 * Looks for faults of the platform that workloads depend on: nodes, DNS, webhooks, routes and custom resources.
 * `Availability` calls `look` in each round. That runs the rules of rules.ts, remembers since when each finding has
 * been there, and puts those that have lasted into `findings`, from which Incidents are opened.
 *
 * A victim is a workload that fails because of such a fault. `explained` names the fault in the victim's own
 * finding, and `causeOf` keeps Homeostat from acting on the victim.
 */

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
import { withholdsIn } from '../investigate/withheld.ts';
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
import { causesOfVictims, hasLasted, objectKey, platformFindings } from './rules.ts';
import { ServiceOwners } from './service-owners.ts';
import { slowCrashLoop } from './slow-crashes.ts';

/** A fault that pauses for less than this, as a controller's retry or a crash loop does, is the same fault. */
export const CALM_MS = 60_000;
/** How long a fault must last. This is the default of `after`: no tenant's policy may decide it for a shared fault. */
const AFTER_MS = durationMs(UNAVAILABLE_DEFAULTS.after);

/** Reasons that follow from pods, which are watched and so always current. */
const POD_BASED_REASONS = ['NoBackend', 'DnsUnavailable', 'SlowCrashLoop', 'PodsFailOnNode'];

/** Reasons that follow from the telemetry of proxies. */
const PROXY_BASED_REASONS = ['RouteFailing', 'ProxyFailing'];

/** A trigger `unavailable`, with the workloads of its policy. */
export interface Watcher {
  readonly policy: HealingPolicy;
  readonly afterMs: number;
  readonly subjects: readonly ExaminedWorkload[];
}

type Options = Pick<HealingOptions, 'operatorNamespace' | 'platformKinds'> & {
  readonly watchNamespaces?: readonly string[];
};

export type DatedFinding = PlatformFinding & { readonly sinceMs: UnixMs };

interface SeenFinding {
  readonly finding: DatedFinding;
  readonly seenMs: UnixMs;
  /** It has lasted long enough to be reported. */
  readonly isDue: boolean;
}

/** The `objectKey` of the object that an Incident is about; empty if it is no Incident of the platform. */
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

/** Lists the DNS servers that are in a namespace of another shard. */
const unseenDnsPods = (lookups: Lookups, sees: View['sees']): View['dnsPods'] => {
  for (const { namespace, labelSelector } of DNS_LISTS) {
    const pods = sees(namespace) ? [] : lookups.pods(namespace, labelSelector);
    // This list is still being read. The next one is requested only if it turns out to be empty.
    if (pods === null) return [];
    if (pods.length > 0) return pods;
  }
  return [];
};

export class PlatformWatch {
  readonly #poll: ObjectPoll;
  readonly routes: FailingRoutes;
  /** The findings of the last round that have lasted long enough to be reported. */
  findings: readonly DatedFinding[] = [];
  watchers: readonly Watcher[] = [];
  failingNodes: ReadonlySet<string> = new Set();
  readonly #ports: ControllerPorts;
  readonly #options: Options;
  readonly #owners = new ServiceOwners();
  /** By `objectKey`. It also has the findings that have not lasted yet, or have paused. */
  readonly #seen = new Map<string, SeenFinding>();
  #subjects: ReadonlyMap<string, ExaminedWorkload> = new Map();
  /** The fault that explains each victim, by its uid. */
  #causes: ReadonlyMap<string, PlatformFinding> = new Map();
  /** When and by which fault each recent victim was harmed, by its uid. */
  readonly #harms = new Map<string, Harm>();
  /** How many workloads had pods on lost nodes, and refused pods, in the last round. */
  #lastCounts = { lost: 0, refused: 0 };

  constructor(ports: ControllerPorts & Pick<HealingPorts, 'analysis'>, options: Options) {
    this.routes = new FailingRoutes(ports);
    this.#ports = ports;
    this.#options = options;
    this.#poll = new ObjectPoll(ports, options.platformKinds ?? []);
  }

  /**
   * Runs the rules, and updates `findings`. A standby only follows which workload serves each Service, so that it
   * knows this when it takes over.
   */
  look(watchers: readonly Watcher[], lookups: Lookups, isLeading: boolean): void {
    const { state } = this.#ports;
    this.watchers = watchers;
    this.#subjects = byUid(watchers);
    this.#owners.follow(state, namespacesIn(watchers), this.#subjects);
    if (!isLeading) return;
    const open = this.#openKeys();
    const view = this.#viewOf(lookups, open);
    if (watchers.length > 0) this.#read(view.subjects);
    const ruleFindings =
      watchers.length > 0 ? [...platformFindings(view), ...this.#slowCrashes(view, open)] : [];
    const seesAllNamespaces = view.allNamespaces !== undefined;
    // A finding with a note may be intended and is never reported, so it is dropped. That of a stopped DNS is kept, to
    // remember when it began. Otherwise it would seem new in each round, and be blamed for every later crash.
    const objectFindings = ruleFindings.filter(
      ({ note, reason }) => !note || reason === 'DnsUnavailable',
    );
    const keys = new Set(objectFindings.map(({ object }) => objectKey(object)));
    // If an object has a finding from the rules, that says more than the errors which a proxy counts for it.
    const proxyFindings = this.routes
      .findings({ open: this.#openKeys(PROXY_BASED_REASONS), seesAllNamespaces })
      .filter(({ object }) => !keys.has(objectKey(object)));
    // `#remember` keeps the last of several findings for one object. The proxy's come worst first, so they are
    // reversed.
    this.#remember([...objectFindings, ...proxyFindings.toReversed()], open, view.nowMs);
    this.#rememberVictims(view.nowMs);
  }

  /**
   * Names the platform fault that makes any action on this workload useless. Even a fault that is too young to be
   * reported counts, since a rollback would not wait for that report.
   */
  readonly causeOf = (uid: string): string | undefined => {
    // Lost nodes are left out. The diagnosis handles them, and the pods on other nodes can still show a bad release.
    const findings = [...this.#seen.values()]
      .map(({ finding }) => finding)
      .filter(({ reason }) => reason !== 'NodeNotReady');
    const subject = this.#subjects.get(uid);
    const cause = causesOfVictims(findings).get(uid) ?? this.#dnsOutageBehind(subject, findings);
    return cause?.forVictims ?? this.#endedCauseOf(subject);
  };

  /** Finds a recent DNS outage for a workload that was healthy in the last round, and so is no listed victim yet. */
  #dnsOutageBehind(
    subject: ExaminedWorkload | undefined,
    findings: readonly DatedFinding[],
  ): DatedFinding | undefined {
    const wasHealthy = subject !== undefined && !subject.finding && subject.symptomMs === undefined;
    if (!wasHealthy) return undefined;
    return findings.find(
      ({ reason, sinceMs }) =>
        reason === 'DnsUnavailable' && this.#ports.clock.wallMs() - sinceMs <= DNS_HARMS_WITHIN_MS,
    );
  }

  /** Names a platform fault that has ended, if the workload is still recovering from it. */
  #endedCauseOf(subject: ExaminedWorkload | undefined): string | undefined {
    const harm = subject && this.#harms.get(subject.workload.ref.uid);
    return harm && isAftermath(subject, harm)
      ? `it has not crashed since a fault of the platform (${harm.text})`
      : undefined;
  }

  /** Records until when each victim was harmed, for `#endedCauseOf`, and forgets old records. */
  #rememberVictims(nowMs: UnixMs): void {
    for (const [uid, { sinceMs, forVictims, reason }] of causesOfVictims(this.findings))
      if (forVictims && reason !== 'NodeNotReady')
        this.#harms.set(uid, { fromMs: sinceMs, untilMs: nowMs, text: forVictims });
    for (const [uid, { untilMs }] of this.#harms)
      if (Math.abs(nowMs - untilMs) >= AFTERMATH_MS) this.#harms.delete(uid);
  }

  /**
   * Adds its cause to the finding of a victim. A platform fault that explains only a part of the workload's fault is
   * just mentioned in the message.
   */
  explained(uid: string, finding: Finding): Finding {
    const cause = this.#causes.get(uid);
    if (cause?.forVictims === undefined) {
      const related = this.findings.find(({ victims }) =>
        victims?.some(({ workload }) => workload.uid === uid),
      );
      return related?.forVictims
        ? {
            ...finding,
            parts: undefined,
            message: `${finding.message}; also, ${related.forVictims}`,
          }
        : finding;
    }
    const { kind, name } = cause.object;
    const attributed = { ...finding, causedBy: { kind, name, shared: isShared(cause) } };
    // This message already names the node, so only the advice changes.
    if (finding.reason === 'NodeLost')
      return {
        ...attributed,
        fix: `whoever runs the cluster must repair ${kind} ${name}: follow its Incident`,
      };
    return { ...attributed, parts: undefined, message: `${cause.forVictims}: ${finding.message}` };
  }

  /** Returns the policies that want Incidents with this reason. */
  policiesFor(reason = ''): readonly HealingPolicy[] {
    if (PROXY_BASED_REASONS.includes(reason)) return this.routes.policies;
    return this.watchers.map(({ policy }) => policy);
  }

  /** Says whether and when the data behind a finding was last read; `undefined`: its kind is not read. */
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

  /** Returns the keys of the objects that have an open Incident, with one of `reasons` if those are given. */
  #openKeys(reasons?: readonly string[]): ReadonlySet<string> {
    const counts = ({ metadata, spec, status }: Violation): boolean => {
      // Only Incidents of the platform have an `objectRef`.
      if (!('objectRef' in spec)) return false;
      if (reasons && !reasons.includes(status?.platform?.reason ?? '')) return false;
      // A tenant can name any object in an Incident of its own namespace. So an Incident counts only if it is in the
      // namespace of its object, or of the operator.
      return [this.#options.operatorNamespace, spec.objectRef.namespace].includes(
        metadata.namespace,
      );
    };
    return new Set(
      this.#ports.state.violations().filter(isUnresolved).filter(counts).map(keyOfIncident),
    );
  }

  #viewOf(lookups: Lookups, open: ReadonlySet<string>): View {
    const { state, clock, shard } = this.#ports;
    const { watchNamespaces = [] } = this.#options;
    const namespaces = namespacesIn(this.watchers);
    const sees = (namespace: string): boolean =>
      state.isCurrent(['pods', 'services'], namespace) &&
      shard?.namespaces().has(namespace) !== false;
    // A shard does not watch the namespace of the DNS unless it owns it, so it lists those pods. An operator that is
    // limited to some namespaces may not.
    const readsDns = namespaces.size > 0 && shard !== undefined && watchNamespaces.length === 0;
    return {
      state,
      sees,
      nowMs: clock.wallMs(),
      afterMs: AFTER_MS,
      settleMs: SETTLE_MS,
      nodeMs: SETTLE_MS,
      objects: this.#poll
        .objects()
        .filter(({ ref }) => ref.namespace === '' || namespaces.has(ref.namespace)),
      subjects: [...this.#subjects.values()],
      namespaces,
      eventsOf: lookups.eventsOf,
      withholds: withholdsIn(state),
      dnsPods: readsDns ? unseenDnsPods(lookups, sees) : undefined,
      allNamespaces:
        shard === undefined && watchNamespaces.length === 0 ? state.namespaces() : undefined,
      seenSinceMs: (object) => this.#seen.get(objectKey(object))?.finding.sinceMs,
      isAbandoned: (service, route) =>
        // After a restart, the former owner is not known. An open Incident for the route then shows that it was
        // deleted.
        this.#owners.isOwnerDeleted(state, service) ?? open.has(objectKey(route)),
    };
  }

  /**
   * Polls the objects. Nodes and webhooks are read sooner if workloads point to them, so that a cause is known before
   * its victims are reported.
   */
  #read(subjects: readonly ExaminedWorkload[]): void {
    const lost = subjects.filter(({ pods }) =>
      pods.some(({ trouble }) => trouble?.state === 'NodeLost'),
    ).length;
    const refused = subjects.filter(({ workload }) => workload.createFailure !== undefined).length;
    if (lost !== this.#lastCounts.lost) this.#poll.hurry(/^nodes$/);
    if (refused !== this.#lastCounts.refused) this.#poll.hurry(/webhookconfigurations$/);
    this.#lastCounts = { lost, refused };
    this.#poll.round();
  }

  /** Finds slow crash loops, except in workloads that already have another Incident, such as one for a leak. */
  #slowCrashes({ subjects, nowMs }: View, open: ReadonlySet<string>): readonly PlatformFinding[] {
    return subjects.flatMap(({ workload: { ref }, pods }) => {
      const crashLoop = slowCrashLoop(pods, nowMs);
      if (crashLoop === undefined) return [];
      const { message, fix, command, sinceMs } = crashLoop;
      const hasIncident = this.#ports.state
        .incidents(ref.namespace)
        .some(
          (each) =>
            each.spec.subject.workload.uid === ref.uid &&
            (isUnresolved(each) || Date.parse(each.status?.closedAt ?? '') > sinceMs),
        );
      // A crash loop that is already reported stays so, even if another Incident has been opened since.
      if (hasIncident && !open.has(objectKey(ref))) return [];
      return {
        object: ref,
        reason: 'SlowCrashLoop',
        level: 'Degraded',
        message,
        fix,
        impact: 'each crash ends the requests under way',
        inspect: kubectl(command.split(' '), ref.namespace),
        sinceMs: null,
        waitMs: SETTLE_MS,
      };
    });
  }

  /** Returns whether a finding has lasted long enough. In a tenant's namespace, its shortest `after` applies too. */
  #isDue(finding: DatedFinding): boolean {
    if (finding.waitMs === 0) return true;
    const { object, reason } = finding;
    const waits = this.watchers.flatMap(({ policy, afterMs }) =>
      policy.metadata.namespace === object.namespace ? afterMs : [],
    );
    const waitMs = isShared(finding)
      ? finding.waitMs
      : Math.max(finding.waitMs, Math.min(...waits));
    // Measured up to the last read, because the fault may have ended since.
    return hasLasted({ ...finding, waitMs }, this.readingOf(object, reason)?.readMs ?? 0);
  }

  /** Dates this round's findings, forgets those that have ended, and publishes those that have lasted. */
  #remember(findings: readonly PlatformFinding[], open: ReadonlySet<string>, nowMs: UnixMs): void {
    for (const each of findings) {
      const key = objectKey(each.object);
      const known = this.#seen.get(key);
      const before = known?.finding.reason === each.reason ? known : undefined;
      // The same fault keeps its earliest date. One that no object dates begins when it is first seen.
      const finding = {
        ...each,
        sinceMs: Math.min(before?.finding.sinceMs ?? nowMs, each.sinceMs ?? nowMs),
      };
      // A fault with an open Incident has lasted already, even if this process has only just seen it.
      const isDue = !each.note && (open.has(key) || this.#isDue(finding));
      this.#seen.set(key, { finding, seenMs: nowMs, isDue });
    }
    for (const [key, { seenMs }] of this.#seen)
      if (Math.abs(nowMs - seenMs) >= CALM_MS) this.#seen.delete(key);
    const due = [...this.#seen.values()].filter(({ isDue }) => isDue);
    // A fault that has paused is not published, but still explains its victims.
    this.findings = due.filter(({ seenMs }) => seenMs === nowMs).map(({ finding }) => finding);
    this.#causes = causesOfVictims(due.map(({ finding }) => finding));
    this.failingNodes = new Set(
      this.findings.flatMap(({ reason, object, doubt }) =>
        reason === 'PodsFailOnNode' && !doubt ? object.name : [],
      ),
    );
  }
}
