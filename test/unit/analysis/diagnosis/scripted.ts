// SPDX-License-Identifier: Apache-2.0
// Services whose every request a test scripts, through the real decoder and engine.
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import { SPAN_KIND } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { EXPORT_MS, line, type Sender, Stage, span } from '../../../bench/rca/stage.ts';

/** When something ended, and the words of its error. */
export interface Outcome {
  readonly endMs: number;
  readonly error?: string | undefined;
  /** The HTTP status that the caller gets. */
  readonly code?: string | undefined;
}

/** The other end of a call. */
export type Callee = (parentId: string, startMs: number) => Outcome;

/** What a request can do. Calls give their error. */
export interface Request {
  readonly pod: string;
  work(ms: number): void;
  warn(text: string): void;
  /** Ends as HTTP 499. */
  abandon(): void;
  call(host: string, callee: Callee): string | undefined;
  query(ms: number, error?: string): string | undefined;
}

/** Refuses every connection. */
export const refusing: Callee = (_, endMs) => ({ endMs, error: 'connection refused' });

const DATABASE = { 'db.system.name': 'postgresql', 'db.namespace': 'orders' };

export class Scripted {
  readonly stage = new Stage(1_800_000_000_000);
  readonly random = new Random(1);
  /** Every cause that was sure at some time, as `name Kind`. */
  readonly named = new Set<string>();
  perSecond = 3;
  readonly #pods = new Map<string, string[]>();
  #ids = 0;
  #traceId = '';

  /** @param replicas by service */
  constructor(replicas: Readonly<Record<string, number>>) {
    for (const [service, length] of Object.entries(replicas)) {
      const pods = Array.from({ length }, (_, at) => `${service}-${at}`);
      this.#pods.set(service, pods);
      for (const pod of pods) this.stage.pod({ service, pod });
    }
  }

  /** Replaces one pod by one of the next release. */
  roll(service: string, replica = 0, createdMs = this.stage.nowMs): void {
    const pods = this.#pods.get(service)!;
    this.stage.replace(
      { service, pod: pods[replica]! },
      `${service}-${replica}-new`,
      'next',
      createdMs,
    );
    pods[replica] = `${service}-${replica}-new`;
  }

  /** A service that works for some time, and then does what the script says. */
  service(
    service: string,
    script: (request: Request) => string | undefined = () => undefined,
  ): Callee {
    return (parentId, startMs) => {
      const pods = this.#pods.get(service)!;
      const sender = { service, pod: pods[Math.floor(this.random.uniform() * pods.length)]! };
      const id = this.#id();
      let nowMs = startMs + this.#about(5);
      let code: string | undefined;
      const call = (attributes: Record<string, string>, callee: Callee) => {
        const callId = this.#id();
        const outcome = callee(callId, nowMs + 1);
        const status = outcome.code !== undefined && { 'http.response.status_code': outcome.code };
        this.#emit(sender, [id, callId], nowMs, outcome, { ...attributes, ...status });
        nowMs = outcome.endMs;
        return outcome.error;
      };
      const error = script({
        pod: sender.pod,
        work: (ms) => {
          nowMs += this.#about(ms);
        },
        abandon: () => {
          code = '499';
        },
        warn: (text) => this.stage.add(line(sender, nowMs, 'WARN', text)),
        call: (host, callee) => call({ 'server.address': host }, callee),
        query: (ms, error) =>
          call(DATABASE, (_, atMs) => ({ endMs: atMs + this.#about(ms), error })),
      });
      this.#emit(sender, [parentId, id], startMs, { endMs: nowMs, error, code });
      return { endMs: nowMs, error };
    };
  }

  /** Sends requests to some services for a time. */
  async run(seconds: number, ...entries: readonly Callee[]): Promise<void> {
    const { stage } = this;
    for (const endMs = stage.nowMs + 1_000 * seconds; stage.nowMs < endMs;) {
      for (let ms = 0; ms < EXPORT_MS; ms += 1_000 / this.perSecond) {
        for (const entry of entries) {
          this.#traceId = this.#id().repeat(2);
          entry('', stage.nowMs + ms);
        }
      }
      await stage.until(stage.nowMs + EXPORT_MS);
      for (const { suspects } of stage.disturbances().filter(isSure))
        this.named.add(`${suspects[0].party.name} ${suspects[0].kind}`);
    }
  }

  #emit(
    sender: Sender,
    [parentSpanId, spanId]: readonly [string, string],
    startMs: number,
    { endMs, error, code }: Outcome,
    attributes?: Record<string, string>,
  ): void {
    const kind = attributes === undefined ? SPAN_KIND.server : SPAN_KIND.client;
    const fields = {
      traceId: this.#traceId,
      spanId,
      parentSpanId,
      name: 'GET',
      kind,
      startMs,
      endMs,
    };
    this.stage.add(
      span(sender, {
        ...fields,
        isFailed: error !== undefined,
        error,
        attributes: attributes ?? (code === undefined ? {} : { 'http.response.status_code': code }),
      }),
    );
  }

  #about(ms: number): number {
    return ms * this.random.between(0.85, 1.15);
  }

  #id(): string {
    this.#ids += 1;
    return this.#ids.toString(16).padStart(16, '0');
  }
}
