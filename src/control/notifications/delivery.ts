// SPDX-License-Identifier: Apache-2.0
import { API_VERSION } from '../../api/scalars.ts';
import type { MonoMs } from '../../base/domain/clock.ts';
import { NamespaceQueue } from '../../base/domain/namespace-queue.ts';
import { redact, secretsOfHeader } from '../../base/domain/redact.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import { notificationOf, type Route, subjectOf } from './content.ts';
import {
  type DueMessage,
  dueAlerts,
  dueMessage,
  isEmpty,
  isPastDeadline,
  type SendOutcome,
  stateAfter,
} from './due.ts';
import { formats } from './formats/index.ts';
import type { Notifier } from './mail-room.ts';
import type { NotificationFormat, Post, PostReply } from './notification.ts';
import type { NotificationPorts } from './ports.ts';
import {
  causeNamespaceOf,
  isRace,
  type Problem,
  REPLACED_MS,
  type TrackedIncident,
} from './problems.ts';
import type { Receiver, Receivers } from './receivers.ts';
import type { SentLog } from './sent-log.ts';
import { ReceiverThrottle } from './throttle.ts';

/** Messages for one namespace in one pass. An urgent message waits behind at most this many. */
const PASS_SIZE = 32;

const namespaceOf = ({ incidents }: Problem): string => incidents[0].metadata.namespace;
const labelsOf = ({ incidents }: Problem): string => JSON.stringify(subjectOf(incidents[0]));

/** A receiver may refuse with status 200. */
const readReply = (
  format: NotificationFormat,
  post: Post,
  reply: PostReply,
): PostReply & SendOutcome => {
  if (reply.kind === 'failed') return reply;
  try {
    return { ...reply, thread: format.threadOf?.(reply.body) ?? '' };
  } catch (error) {
    // The end of a webhook's URL is its secret.
    const secrets = [...secretsOfHeader(post.authorization), post.url.split('/').at(-1) ?? ''];
    return {
      kind: 'failed',
      message: redact((error as Error).message, secrets),
      retryAfterMs: null,
    };
  }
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
  /** The problems of its namespaces as last seen, by id and by labels. */
  #problems: ReadonlyMap<string, Problem> = new Map();
  #byLabels: ReadonlyMap<string, readonly Problem[]> = new Map();
  /** By problem: when a message was last tried, and when a request was last pending. */
  readonly #triedAtMs = new Map<string, MonoMs>();
  readonly #askingAtMs = new Map<string, MonoMs>();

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
    this.#throttle = new ReceiverThrottle(ports.clock);
    this.#queue = new NamespaceQueue(ports.clock, (error) =>
      ports.log.error('notifications could not be processed', { error: String(error) }),
    );
  }

  /** Applies the current configuration. A changed receiver may work again, so its backoff is reset. */
  configure(receiver: Receiver, file: Receivers): void {
    if (receiver !== this.#receiver) this.#throttle = new ReceiverThrottle(this.#ports.clock);
    this.#receiver = receiver;
    this.#file = file;
  }

  /** Starts sending what is due, without waiting. */
  round(all: readonly Problem[], signal: AbortSignal): void {
    const problems = all.filter(
      (each) => this.#covers(namespaceOf(each)) && (this.#receiver.races === true || !isRace(each)),
    );
    this.#problems = new Map(problems.map((each) => [each.id, each]));
    if (this.#format.renewEveryMs !== undefined) this.#byLabels = Map.groupBy(problems, labelsOf);
    for (const times of [this.#triedAtMs, this.#askingAtMs])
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

  readonly #covers = (namespace: string): boolean =>
    this.#receiver.namespaces?.includes(namespace) !== false;

  get #format(): NotificationFormat {
    return formats[this.#receiver.format];
  }

  /** New messages first, then the least recently tried, so that a refused message does not block the others. */
  #mostUrgent(problems: readonly Problem[]): readonly Problem[] {
    const ranked = problems.flatMap((problem) => {
      const message = this.#due(problem);
      if (message === null && this.#moveTarget(problem) === undefined) return [];
      const isNews =
        message?.isRenewal === false && message.episode.lastSent?.failure === undefined;
      return [{ problem, rank: isNews ? -2 : (this.#triedAtMs.get(problem.id) ?? -1) }];
    });
    return ranked
      .toSorted((a, b) => a.rank - b.rank)
      .slice(0, PASS_SIZE)
      .map(({ problem }) => problem);
  }

  #due(problem: Problem | undefined): DueMessage | null {
    if (problem === undefined || this.#throttle.isPaused(namespaceOf(problem))) return null;
    const { clock } = this.#ports;
    const { renewEveryMs } = this.#format;
    const lastSentOf = (each: Problem) =>
      this.#sentLog.entryOf(each, this.#receiver.name)?.lastSent ?? null;
    const agoMs = (times: ReadonlyMap<string, MonoMs>): number =>
      clock.monoMs() - (times.get(problem.id) ?? Number.NEGATIVE_INFINITY);
    const timing = { nowMs: clock.wallMs(), quietMs: this.#file.quietMs };
    const message =
      renewEveryMs === undefined
        ? dueMessage(problem, lastSentOf(problem), timing)
        : dueAlerts(problem, lastSentOf(problem), timing, {
            wasAsking: agoMs(this.#askingAtMs) < REPLACED_MS,
            isShared: (alert) =>
              (this.#byLabels.get(labelsOf(problem)) ?? []).some(
                (each) => each !== problem && lastSentOf(each)?.firing?.includes(alert),
              ),
          });
    if (message === null || this.#coversCause(message)) return null;
    return message.isRenewal && agoMs(this.#triedAtMs) < (renewEveryMs ?? 0) ? null : message;
  }

  /** A symptom of a fault in another namespace is sent only to receivers that do not cover that namespace. */
  #coversCause({ episode: { lastSent, incidents } }: DueMessage): boolean {
    const namespaces = incidents.map(causeNamespaceOf);
    return (
      lastSent === null && namespaces.every((each) => each !== undefined && this.#covers(each))
    );
  }

  /** Returns the Incident to which the entry of a deleted one should move, so that the next leader finds it. */
  #moveTarget(problem: Problem): TrackedIncident | undefined {
    const entry = this.#sentLog.entryOf(problem, this.#receiver.name);
    return entry?.holder.isDeleted
      ? problem.incidents.findLast(({ isDeleted }) => !isDeleted)
      : undefined;
  }

  /** Checks again at each step, because a message may have become obsolete while it waited. */
  async #deliver(id: string, signal: AbortSignal): Promise<void> {
    const { leadership, clock } = this.#ports;
    const problem = this.#problems.get(id);
    if (problem === undefined || !leadership.mayWrite(namespaceOf(problem))) return;
    const { name } = this.#receiver;
    const [entry, holder] = [this.#sentLog.entryOf(problem, name), this.#moveTarget(problem)];
    if (entry && holder) await this.#sentLog.move(entry, holder, name, signal);
    if (this.#due(this.#problems.get(id)) === null) return;
    await this.#throttle.turn(this.#format.minGapMs ?? 0, signal);
    const message = this.#due(this.#problems.get(id));
    if (message === null || signal.aborted || !leadership.mayWrite(namespaceOf(problem))) return;
    const outcome = await this.#post(message);
    const next = stateAfter(message, outcome, clock.wallMs());
    if (message.isRenewal || isSameStatus(message.episode.lastSent, next)) return;
    const target = this.#holderOf(message);
    if (outcome.kind === 'failed' && message.episode.lastSent?.failure === undefined)
      this.#reportFailure(target, outcome.message);
    await this.#sentLog.write({ lastSent: next, holder: target }, name, signal);
  }

  async #post(message: DueMessage): Promise<SendOutcome> {
    const { clock, observer, state } = this.#ports;
    const { problem, episode, alerts, isRenewal } = message;
    if (alerts !== undefined && isEmpty(alerts)) return { kind: 'taken', thread: '' };
    const [format, receiver] = [this.#format, this.#receiver];
    this.#triedAtMs.set(problem.id, clock.monoMs());
    const route: Route = {
      covers: this.#covers,
      coversWorkload: (uid) =>
        receiver.namespaces?.some((each) =>
          state.workloads(each).some(({ ref }) => ref.uid === uid),
        ) ?? true,
    };
    const notification = notificationOf(message, {
      cluster: this.#file.cluster,
      route,
      actions: state.actions(namespaceOf(problem)),
      nowMs: clock.wallMs(),
    });
    const post = format.post(
      notification,
      receiver.address,
      episode.lastSent?.thread ?? '',
      clock.wallMs(),
    );
    const reply = readReply(format, post, await this.#notifier.post(post));
    this.#throttle.note(namespaceOf(problem), reply);
    const failure = reply.kind === 'failed' && !isRenewal ? episode.lastSent?.failure : undefined;
    const isGivenUp = failure !== undefined && isPastDeadline(failure, clock.wallMs());
    observer?.notified?.(receiver.format, isGivenUp ? 'givenUp' : reply.kind);
    return reply;
  }

  /** Returns the Incident that already records the current episode, or else the newest one that exists. */
  #holderOf({ problem, episode }: DueMessage): TrackedIncident {
    const entry = episode.lastSent && this.#sentLog.entryOf(problem, this.#receiver.name);
    const newest = episode.incidents.findLast(({ isDeleted }) => !isDeleted);
    return entry?.holder ?? newest ?? (episode.incidents.at(-1) as TrackedIncident);
  }

  #reportFailure({ metadata, isDeleted }: TrackedIncident, message: string): void {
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
      note: `receiver ${name} did not accept a notification, which will be sent again: ${message}`,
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
