// SPDX-License-Identifier: Apache-2.0
/** Sends a sample to each receiver, for `kubectl homeostat notify --test`. */

import type { SampleReport, SampleResult } from '../../base/domain/messages/sample-report.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { secretsOfHeader } from '../../base/domain/text/redact.ts';
import { formats } from './formats/index.ts';
import { type Notifier, readReply } from './mail-room.ts';
import type { Notification, PostReply } from './notification.ts';
import type { Receiver } from './receivers.ts';

/** A receiver gets at most one sample in this time. */
const INTERVAL_MS = 60_000;
/** Longer than the usual `group_wait`, after which Alertmanager notifies. */
const ALERT_LASTS_MS = 5 * 60_000;
/** PagerDuty processes events asynchronously, so the resolve keeps a distance from the trigger. */
const RESOLVE = { afterMs: 2_000, attempts: 3 } as const;

/** The operator that sends the samples. */
interface Sender {
  readonly namespace: string;
  readonly name: string;
}

const answerOf = (reply: PostReply): string => {
  if (reply.kind === 'failed') return reply.message;
  return reply.status === undefined ? 'accepted' : `HTTP ${reply.status}`;
};

const secretsOf = ({ url, authorization, routingKey = '' }: Receiver['address']) => {
  const { pathname, searchParams } = new URL(url);
  const parts = [...pathname.split('/').slice(-1), ...searchParams.values()];
  return [url, ...parts, routingKey, ...secretsOfHeader(authorization)];
};

/** Sends samples, whatever the receivers' routing. */
export class SampleSender {
  readonly #notifier: Notifier | undefined;
  readonly #clock: Clock;
  readonly #sender: Sender;
  readonly #sentAtMs = new Map<string, MonoMs>();

  constructor(notifier: Notifier | undefined, clock: Clock, sender: Sender) {
    this.#notifier = notifier;
    this.#clock = clock;
    this.#sender = sender;
  }

  /** Sends a sample to the receiver of this name, or to all. */
  async send(only: string | null): Promise<SampleReport> {
    const notifier = this.#notifier;
    if (notifier === undefined)
      return {
        problem: 'no notifications are configured: set the chart value notices.existingSecret',
        receivers: [],
      };
    const { cluster, receivers: all } = await notifier.receivers();
    const chosen = all.filter(({ name }) => only === null || name === only);
    const names = all.map(({ name }) => name).join(', ');
    const problems = [
      notifier.fault &&
        `the receivers file cannot be used, so the previous configuration applies: ${notifier.fault}`,
      all.length === 0 && 'there are no receivers',
      all.length > 0 && chosen.length === 0 && `there is no such receiver, only ${names}`,
    ];
    const sample = this.#sampleOf(cluster, notifier.consoleUrl);
    return {
      problem: problems.filter(Boolean).join('; '),
      receivers: await Promise.all(
        chosen.map(async (each) => ({
          name: each.name,
          format: each.format,
          ...(await this.#test(notifier, each, sample)),
        })),
      ),
    };
  }

  #sampleOf(cluster: string, consoleUrl = ''): Notification {
    const { namespace, name } = this.#sender;
    return {
      // The same each time, so that a test resolves an alert that an earlier one left open.
      id: hashName('test', [cluster, namespace, name]),
      news: 'Found',
      severity: 'info',
      impactLevel: 'None',
      isTest: true,
      ...(consoleUrl && { link: `${consoleUrl}/#/incidents` }),
      cluster,
      namespace,
      workload: { kind: 'Deployment', name },
      foundBy: 'kubectl homeostat notify --test',
      cause: 'Test',
      headline: 'Test of notifications',
      summary: 'Someone is testing this receiver.',
      impact: 'None.',
      response: 'Homeostat sent this sample.',
      todo: 'Nothing.',
      commands: [],
      evidence: [],
      doing: '',
      pods: [],
      incidents: [],
      isBack: false,
      startedAtMs: this.#clock.wallMs(),
      endedAtMs: null,
      questions: [],
    };
  }

  async #test(
    notifier: Notifier,
    { name, format: formatName, address }: Receiver,
    sample: Notification,
  ): Promise<Pick<SampleResult, 'result' | 'message'>> {
    const clock = this.#clock;
    const nowMs = clock.monoMs();
    for (const [each, atMs] of this.#sentAtMs)
      if (nowMs - atMs >= INTERVAL_MS) this.#sentAtMs.delete(each);
    const lastMs = this.#sentAtMs.get(name);
    if (lastMs !== undefined) {
      const seconds = Math.ceil((lastMs + INTERVAL_MS - nowMs) / 1_000);
      return {
        result: 'Skipped',
        message: `it gets one sample a minute: try again in ${seconds} s`,
      };
    }
    this.#sentAtMs.set(name, nowMs);
    const format = formats[formatName];
    const send = async (change: Partial<Notification>): Promise<PostReply> => {
      const post = format.post(
        { ...sample, ...change },
        address,
        format.isPager ? sample.id : '',
        clock.wallMs(),
      );
      return readReply(
        format,
        post,
        await notifier.post({ ...post, quoteWithout: secretsOf(address) }),
      );
    };
    const endedAtMs = sample.startedAtMs + ALERT_LASTS_MS;
    const alerts = [{ kind: 'Found', endedAtMs, severity: sample.severity }] as const;
    const reply = await send(format.renewEveryMs === undefined ? {} : { alerts });
    const answer = {
      result: reply.kind === 'taken' ? 'Accepted' : 'Failed',
      message: answerOf(reply),
    } as const;
    // After a timeout or a server error, the alert may be open too.
    const isRefused = reply.kind === 'failed' && (reply.status ?? 500) < 500;
    if (!format.isPager || isRefused) return answer;
    const end = await this.#resolve(() => send({ news: 'Resolved' }));
    if (end.kind === 'taken') return { ...answer, message: `${answer.message}; resolved again` };
    const open = reply.kind === 'taken' ? 'is still open' : 'may be open';
    return {
      result: 'Failed',
      message: `${answer.message}; the test alert ${open}, because its resolve failed: ${end.message}`,
    };
  }

  async #resolve(send: () => Promise<PostReply>): Promise<PostReply> {
    for (let attempt = 1; ; attempt += 1) {
      await this.#clock.sleep(RESOLVE.afterMs);
      const reply = await send();
      if (reply.kind === 'taken' || attempt === RESOLVE.attempts) return reply;
    }
  }
}
