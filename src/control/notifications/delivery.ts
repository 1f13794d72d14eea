// SPDX-License-Identifier: Apache-2.0

import { API_VERSION } from '../../api/scalars.ts';
import { worstImpactFirst } from '../../base/domain/diagnosis/impact-level.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { NamespaceQueue } from '../../base/domain/runtime/namespace-queue.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import { notificationOf, type Route, subjectOf } from './content.ts';
import {
  type DueMessage,
  dueAlerts,
  dueMessage,
  isCall,
  isEmpty,
  isPastDeadline,
  type SendOutcome,
  stateAfter,
  stateWithKey,
} from './due.ts';
import { formats } from './formats/index.ts';
import { harmOf } from './harm.ts';
import { type Notifier, readReply } from './mail-room.ts';
import type { Notification, NotificationFormat } from './notification.ts';
import type { NotificationPorts } from './ports.ts';
import {
  type Audience,
  causeNamespaceOf,
  type IncidentGroup,
  isUrgent,
  REPLACED_MS,
  type TrackedIncident,
  withEscalations,
} from './problems.ts';
import type { Receiver, Receivers } from './receivers.ts';
import { coversNamespace, isRouted, severityOf } from './routing.ts';
import type { SentLog } from './sent-log.ts';
import { isPagedElsewhere, type SharedCauses } from './shared-causes.ts';
import { ReceiverThrottle } from './throttle.ts';

/** Messages for one namespace in one pass. An urgent message waits behind at most this many. */
const PASS_SIZE = 32;

const namespaceOf = ({ incidents }: IncidentGroup): string => incidents[0].metadata.namespace;
const labelsOf = ({ incidents }: IncidentGroup): string => JSON.stringify(subjectOf(incidents[0]));

/** Differs between two messages about a problem that say something else. */
const contentOf = ({ news, episode, problem }: DueMessage): string =>
  [news, episode.sinceMs, ...problem.waiting.map(({ key }) => key)].join();

const mediumOf = ({ isPager, renewEveryMs }: NotificationFormat): Audience['medium'] => {
  if (isPager) return 'pager';
  return renewEveryMs === undefined ? 'channel' : 'alerts';
};

/**
 * Delivers messages to one receiver. Namespaces are served in turn. Within a namespace, each message is sent and
 * recorded before the next.
 */
export class Delivery {
  readonly #ports: NotificationPorts;
  readonly #notifier: Notifier;
  readonly #sentLog: SentLog;
  readonly #queue: NamespaceQueue;
  #throttle: ReceiverThrottle;
  #receiver: Receiver;
  #file: Receivers;
  #shared: SharedCauses | undefined;
  /** The problems of its namespaces as last seen, by id and by labels. */
  #problems: ReadonlyMap<string, IncidentGroup> = new Map();
  #byLabels: ReadonlyMap<string, readonly IncidentGroup[]> = new Map();
  /** By problem: when a message was last tried, and when a request was last pending. */
  readonly #triedAtMs = new Map<string, MonoMs>();
  readonly #askingAtMs = new Map<string, MonoMs>();
  /** By problem: the content that the receiver has refused for good. It is tried again when the file changes. */
  readonly #refused = new Map<string, string>();

  constructor(
    ports: NotificationPorts,
    { notifier, sentLog }: { readonly notifier: Notifier; readonly sentLog: SentLog },
    receiver: Receiver,
    file: Receivers,
  ) {
    this.#ports = ports;
    this.#notifier = notifier;
    this.#sentLog = sentLog;
    this.#receiver = receiver;
    this.#file = file;
    this.#throttle = new ReceiverThrottle(ports.clock, this.#format.rate);
    this.#queue = new NamespaceQueue(ports.clock, (error) =>
      ports.log.error('notifications could not be processed', { error: String(error) }),
    );
  }

  /** Applies the current configuration. A changed receiver may work again, so its backoff is reset. */
  configure(receiver: Receiver, file: Receivers): void {
    if (receiver === this.#receiver) return;
    if (receiver.format !== this.#receiver.format)
      this.#throttle = new ReceiverThrottle(this.#ports.clock, formats[receiver.format].rate);
    this.#throttle.resume();
    this.#refused.clear();
    this.#receiver = receiver;
    this.#file = file;
  }

  /** Starts sending what is due, without waiting. */
  round(all: readonly IncidentGroup[], signal: AbortSignal, shared?: SharedCauses): void {
    this.#shared = shared;
    // A pager gets the end of its open alerts even if their namespace is no longer listed. That message has only the key.
    const problems = all
      .filter((each) => this.#format.isPager || this.#covers(namespaceOf(each)))
      .map((each) => withEscalations(each, this.#receiver));
    this.#problems = new Map(problems.map((each) => [each.id, each]));
    if (this.#format.renewEveryMs !== undefined) this.#byLabels = Map.groupBy(problems, labelsOf);
    for (const times of [this.#triedAtMs, this.#askingAtMs, this.#refused])
      for (const id of times.keys()) if (!this.#problems.has(id)) times.delete(id);
    for (const { id, waiting } of problems)
      if (waiting.length > 0) this.#askingAtMs.set(id, this.#ports.clock.monoMs());
    const byNamespace = Map.groupBy(problems, namespaceOf);
    this.#throttle.retain(new Set(byNamespace.keys()));
    void this.#queue.serve({
      items: [...byNamespace.values()].flatMap((some) => this.#mostUrgent(some)),
      namespaceOf,
      work: ({ id }) => this.#deliver(id, signal),
      signal,
    });
  }

  /** Resolves when no message is in flight. */
  idle(): Promise<void> {
    return this.#queue.idle();
  }

  readonly #covers = (namespace: string): boolean => coversNamespace(this.#receiver, namespace);

  get #format(): NotificationFormat {
    return formats[this.#receiver.format];
  }

  /** Pages first, the worst impact leading, then other new messages, then the least recently tried, so that a refused message does not block the others. */
  #mostUrgent(problems: readonly IncidentGroup[]): readonly IncidentGroup[] {
    const ranked = problems.flatMap((problem) => {
      const message = this.#due(problem);
      if (message === null && this.#moveTarget(problem) === undefined) return [];
      const isNews =
        message?.isRenewal === false && message.episode.lastSent?.failure === undefined;
      const isPage = message !== null && (isCall(message) || isUrgent(message.audience));
      const rank = isNews ? -2 - Number(isPage) : (this.#triedAtMs.get(problem.id) ?? -1);
      return [{ problem, rank, level: message?.audience.impactLevel ?? 'None' }];
    });
    return ranked
      .toSorted((a, b) => a.rank - b.rank || worstImpactFirst(a.level, b.level))
      .slice(0, PASS_SIZE)
      .map(({ problem }) => problem);
  }

  #audienceOf(problem: IncidentGroup): Audience {
    const { incidents } = problem;
    const [receiver, nowMs] = [this.#receiver, this.#ports.clock.wallMs()];
    // Alertmanager passes the alerts of each namespace to other people.
    const shared = mediumOf(this.#format) === 'alerts' ? undefined : this.#shared;
    const harm = {
      ...harmOf(incidents, nowMs),
      isPagedElsewhere: !!shared && isPagedElsewhere(problem, shared, receiver, nowMs),
    };
    const routed = { ...subjectOf(incidents[0]), harm };
    return {
      nowMs,
      quietMs: this.#file.quietMs,
      hears: (stage) => isRouted(receiver, routed, stage),
      covers: this.#covers,
      severityAt: (stage) => severityOf(routed, stage),
      impactLevel: routed.harm.level,
      isOnlyRead:
        mediumOf(this.#format) === 'channel' &&
        isRouted(receiver, { ...routed, harm: { level: 'None', isUnattended: false } }, 'Found'),
      errorAsCritical: receiver.address.errorAsCritical,
      medium: mediumOf(this.#format),
    };
  }

  #due(problem: IncidentGroup | undefined): DueMessage | null {
    if (problem === undefined || this.#throttle.isPaused(namespaceOf(problem))) return null;
    const { clock } = this.#ports;
    const { renewEveryMs } = this.#format;
    const lastSentOf = (each: IncidentGroup) =>
      this.#sentLog.entryOf(each, this.#receiver.name)?.lastSent ?? null;
    const agoMs = (times: ReadonlyMap<string, MonoMs>): number =>
      clock.monoMs() - (times.get(problem.id) ?? Number.NEGATIVE_INFINITY);
    const audience = this.#audienceOf(problem);
    const message =
      renewEveryMs === undefined
        ? dueMessage(problem, lastSentOf(problem), audience)
        : dueAlerts(problem, lastSentOf(problem), audience, {
            wasAsking: agoMs(this.#askingAtMs) < REPLACED_MS,
            isShared: (alert) =>
              (this.#byLabels.get(labelsOf(problem)) ?? []).some(
                (each) => each !== problem && lastSentOf(each)?.firing?.includes(alert),
              ),
          });
    if (message === null || this.#coversCause(message)) return null;
    if (this.#refused.get(problem.id) === contentOf(message)) return null;
    return message.isRenewal && agoMs(this.#triedAtMs) < (renewEveryMs ?? 0) ? null : message;
  }

  /** A symptom of a fault in another namespace is sent only to receivers that do not cover that namespace. */
  #coversCause({ episode: { lastSent, incidents }, audience }: DueMessage): boolean {
    const namespaces = incidents.map(causeNamespaceOf);
    if (lastSent !== null || !namespaces.every((each) => each !== undefined && this.#covers(each)))
      return false;
    // A cause may do less harm in its own namespace, and then does not stand for this one.
    const names = incidents.map(({ status }) => status.foldedInto);
    return [...this.#problems.values()]
      .filter((each) =>
        each.incidents.some(({ metadata }) =>
          names.includes(`${metadata.namespace}/${metadata.name}`),
        ),
      )
      .some(
        (each) => worstImpactFirst(this.#audienceOf(each).impactLevel, audience.impactLevel) <= 0,
      );
  }

  /** Returns the Incident to which the entry of a deleted one should move, so that the next leader finds it. */
  #moveTarget(problem: IncidentGroup): TrackedIncident | undefined {
    const entry = this.#sentLog.entryOf(problem, this.#receiver.name);
    return entry?.holder.isDeleted
      ? problem.incidents.findLast(({ isDeleted }) => !isDeleted)
      : undefined;
  }

  /** Every shard has Incidents of the platform in the operator's namespace, which only one of them owns. */
  #maySend(problem: IncidentGroup): boolean {
    const namespace = namespaceOf(problem);
    const isShared =
      namespace === this.#shared?.namespace && 'objectRef' in problem.incidents[0].spec;
    return this.#ports.leadership.mayWrite(isShared ? undefined : namespace);
  }

  /** Checks again at each step, because a message may have become obsolete while it waited. */
  async #deliver(id: string, signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    const problem = this.#problems.get(id);
    if (problem === undefined || !this.#maySend(problem)) return;
    const { name } = this.#receiver;
    const [entry, holder] = [this.#sentLog.entryOf(problem, name), this.#moveTarget(problem)];
    if (entry && holder) await this.#sentLog.move(entry, holder, name, signal);
    const first = this.#due(this.#problems.get(id));
    if (first === null) return;
    // Otherwise a crash right after the trigger could leave an alert that nobody knows to resolve.
    const lastSent = this.#format.isPager && stateWithKey(first, clock.wallMs());
    if (lastSent) await this.#sentLog.writeOnce({ lastSent, holder: this.#holderOf(first) }, name);
    await this.#throttle.turn(signal);
    const message = this.#due(this.#problems.get(id));
    if (message === null || signal.aborted || !this.#maySend(problem)) return;
    if (this.#format.isPager && stateWithKey(message, clock.wallMs()) !== null) return;
    const outcome = await this.#post(message, signal);
    const next = stateAfter(message, outcome, clock.wallMs());
    if (message.isRenewal || isSameStatus(message.episode.lastSent, next)) return;
    const target = this.#holderOf(message);
    if (outcome.kind === 'failed' && message.episode.lastSent?.failure === undefined)
      this.#reportFailure(target, outcome.message, this.#refused.has(id));
    await this.#sentLog.write({ lastSent: next, holder: target }, name, signal);
  }

  async #post(message: DueMessage, signal: AbortSignal): Promise<SendOutcome> {
    const { clock, observer, state } = this.#ports;
    const { problem, episode, alerts } = message;
    if (alerts !== undefined && isEmpty(alerts)) return { kind: 'taken', thread: '' };
    const [format, receiver] = [this.#format, this.#receiver];
    this.#triedAtMs.set(problem.id, clock.monoMs());
    const route: Route = {
      runbookHosts: receiver.runbookHosts,
      covers: this.#covers,
      quotesLogs: receiver.quoteLogs,
      coversWorkload: (uid) =>
        receiver.namespaces?.some((each) =>
          state.allWorkloads(each).some(({ ref }) => ref.uid === uid),
        ) ?? true,
    };
    const notification = notificationOf(message, {
      cluster: this.#file.cluster,
      consoleUrl: this.#notifier.consoleUrl ?? '',
      route,
      actions: state.actions(namespaceOf(problem)),
      nowMs: clock.wallMs(),
    });
    const { thread = '', replacedThread } = episode.lastSent ?? {};
    let reply = await this.#send(notification, thread);
    // In this order an alert is open at all times. If either fails, both are repeated, which pages nobody twice.
    if (reply.kind === 'taken' && format.isPager && replacedThread !== undefined) {
      await this.#throttle.turn(signal);
      reply = await this.#send({ ...notification, news: 'Resolved' }, replacedThread);
    }
    const { isFinal } = reply;
    if (isFinal) this.#refused.set(problem.id, contentOf(message));
    else this.#refused.delete(problem.id);
    const isDropped =
      reply.kind === 'failed' && !format.isPager && isPastDeadline(message, clock.wallMs());
    observer?.notified?.(receiver.format, isFinal || isDropped ? 'givenUp' : reply.kind);
    return reply.kind === 'taken'
      ? { ...reply, thread: reply.thread ?? '' }
      : { ...reply, isDropped };
  }

  async #send(notification: Notification, thread: string) {
    const [format, { address }] = [this.#format, this.#receiver];
    const post = format.post(notification, address, thread, this.#ports.clock.wallMs());
    const reply = readReply(format, post, await this.#notifier.post(post));
    const isFinal = format.finalStatuses?.includes(reply.status ?? 0) === true;
    this.#throttle.note(notification.namespace, reply, isFinal);
    return { ...reply, isFinal };
  }

  /** Returns the Incident that already records the current episode, or else the newest one that exists. */
  #holderOf({ problem, episode }: DueMessage): TrackedIncident {
    const entry = episode.lastSent && this.#sentLog.entryOf(problem, this.#receiver.name);
    const newest = episode.incidents.findLast(({ isDeleted }) => !isDeleted);
    return entry?.holder ?? newest ?? (episode.incidents.at(-1) as TrackedIncident);
  }

  #reportFailure(
    { metadata, isDeleted }: TrackedIncident,
    message: string,
    isFinal: boolean,
  ): void {
    const { name } = this.#receiver;
    const { log, events } = this.#ports;
    log.warn('a receiver did not accept a notification', {
      incident: metadata.name,
      entity: name,
      error: message,
    });
    if (isDeleted) return;
    events.emit({
      type: 'Warning',
      reason: 'NoticeFailed',
      action: 'Tell',
      note: `receiver ${name} did not accept a notification, which will be sent again${isFinal ? ' only when the receivers file changes' : ''}: ${message}`,
      regarding: {
        apiVersion: API_VERSION,
        kind: 'Incident',
        namespace: metadata.namespace,
        name: metadata.name,
        uid: metadata.uid,
      },
    });
  }
}
