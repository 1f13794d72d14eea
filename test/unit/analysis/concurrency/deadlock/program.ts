// SPDX-License-Identifier: Apache-2.0
/**
 * A pod with workers, locks and a connection pool, whose requests really wait for each other. It sends only what the
 * stock instrumentation of its language sends: a span when it ends, and no span for a request that hangs.
 */
import type { MetricPoint } from '../../../../../src/base/domain/telemetry/metrics.ts';
import type { TestSpan } from '../../../../fixtures/traces/span-rows.ts';

/** `java-verbose` also sends acquisitions, COMMIT and the number of active requests. */
export type Language = 'java' | 'java-verbose' | 'python' | 'node';
type ThreadState = 'runnable' | 'blocked' | 'waiting' | 'timed_waiting';

/** Code that yields what it waits for. */
export type Code<Result = void> = Generator<() => boolean, Result>;
export type Handler = (request: Request) => Code;

/** What all pods share. */
export interface World {
  readonly nowMs: number;
  readonly database: {
    /** Tables that cannot be used; `*`: nothing answers. */
    readonly frozen: Set<string>;
    /** The holder of each locked row. */
    readonly rows: Map<string, { readonly pod?: Pod }>;
    statementMs: number;
  };
  readonly externalHangs: boolean;
  nextId(): number;
  /** Gives a request to the next pod of a workload; `null`: it is an external service. */
  send(workload: string, route: string, row: number, from?: Caller): Request | null;
}

/** The client span of a request. */
export interface Caller {
  readonly trace: number;
  readonly span: number;
}

const POOL = 10;
const IDLE_THREADS = 10;

/** One request in one pod. */
export class Request {
  readonly pod: Pod;
  readonly route: string;
  readonly row: number;
  readonly trace: number;
  state: ThreadState = 'runnable';
  startMs: number | null = null;
  isDone = false;
  isFailed = false;
  readonly #world: World;
  readonly #span: number;
  readonly #parent: number;
  #isReported = false;

  constructor(pod: Pod, route: string, row: number, from?: Caller) {
    [this.pod, this.route, this.row, this.#world] = [pod, route, row, pod.world];
    this.trace = from?.trace ?? pod.world.nextId();
    this.#span = pod.world.nextId();
    this.#parent = from?.span ?? 0;
  }

  *sleep(ms: number, state: ThreadState = 'timed_waiting'): Code {
    const untilMs = this.#world.nowMs + ms;
    yield* this.wait(() => this.#world.nowMs >= untilMs, state);
  }

  *wait(isOver: () => boolean, state: ThreadState): Code {
    this.state = state;
    while (!isOver()) yield isOver;
    this.state = 'runnable';
  }

  /** Runs code under a lock of its process. */
  *locked(lock: number, code: Code, state: ThreadState = 'blocked'): Code {
    yield* this.wait(() => !this.pod.locks.has(lock), state);
    this.pod.locks.add(lock);
    yield* code;
    this.pod.locks.delete(lock);
  }

  /** Runs code with a connection of the pool. */
  *connected(code: Code): Code {
    const { pod } = this;
    const startMs = this.#world.nowMs;
    pod.pending += 1;
    yield* this.wait(() => pod.used < POOL, 'timed_waiting');
    pod.pending -= 1;
    pod.used += 1;
    if (pod.language === 'node') this.#database({ name: 'pg-pool.connect', startMs });
    if (pod.language === 'java-verbose')
      this.#emit({ name: 'HikariDataSource.getConnection', startMs });
    yield* code;
    pod.used -= 1;
  }

  /** Runs code in a transaction. */
  transaction(code: Code): Code {
    const request = this;
    return this.connected(
      (function* () {
        if (request.pod.language === 'node') yield* request.statement('BEGIN');
        yield* code;
        if (['node', 'java-verbose'].includes(request.pod.language))
          yield* request.statement('COMMIT');
        const { rows } = request.#world.database;
        for (const [row, holder] of rows) if (holder === request) rows.delete(row);
      })(),
    );
  }

  read(table: string): Code {
    return this.statement(`SELECT n FROM ${table} WHERE id = $1`, table);
  }

  write(table: string, row = this.row): Code {
    return this.statement(`UPDATE ${table} SET n = n + 1 WHERE id = $1`, table, `${table}/${row}`);
  }

  *statement(statement: string, table = '', row?: string): Code {
    const { database, nowMs: startMs } = this.#world;
    const { frozen, rows } = database;
    const isFree = () => row === undefined || (rows.get(row) ?? this) === this;
    yield* this.wait(() => !frozen.has('*') && !frozen.has(table) && isFree(), 'runnable');
    if (row !== undefined) rows.set(row, this);
    yield* this.sleep(database.statementMs, 'runnable');
    this.#database({ name: statement.split(' ')[0]!, statement, startMs });
  }

  *call(workload: string, route: string, timeoutMs = Number.POSITIVE_INFINITY): Code {
    const world = this.#world;
    const [id, startMs] = [world.nextId(), world.nowMs];
    const callee = world.send(workload, route, this.row, { trace: this.trace, span: id });
    const isAnswered = () => (callee === null ? !world.externalHangs : callee.isDone);
    yield* this.wait(() => isAnswered() || world.nowMs - startMs >= timeoutMs, 'runnable');
    const timedOut = !isAnswered();
    if (timedOut && callee?.pod.language === 'node') callee.report();
    this.isFailed ||= timedOut || callee?.isFailed === true;
    this.#emit({
      id,
      startMs,
      name: 'GET',
      kind: 'client',
      peerKind: 'address',
      peer: workload,
      ...(this.isFailed && { status: 'error' }),
      ...(timedOut && { traits: ['unanswered', 'lost'] }),
    });
  }

  /** Ends its server span. */
  report(): void {
    const { startMs } = this;
    if (this.#isReported || startMs === null) return;
    this.#isReported = true;
    this.pod.served.push(this.#world.nowMs - startMs);
    this.#emit({
      id: this.#span,
      parent: this.#parent,
      kind: 'server',
      name: `GET /${this.route}`,
      startMs,
      ...(this.isFailed && { status: 'error' }),
    });
  }

  #database(span: Partial<TestSpan> & { startMs: number }): void {
    this.#emit({
      kind: 'client',
      peerKind: 'database',
      peer: 'db',
      host: 'db',
      system: 'postgresql',
      ...span,
    });
  }

  #emit(span: Partial<TestSpan> & { startMs: number }): void {
    const { name: podUid, workload: service, spans } = this.pod;
    const own = { trace: this.trace, id: this.#world.nextId(), parent: this.#span };
    spans.push({ ...own, podUid, service, durationMs: this.#world.nowMs - span.startMs, ...span });
  }
}

export class Pod {
  readonly world: World;
  readonly name: string;
  readonly workload: string;
  readonly language: Language;
  readonly locks = new Set<number>();
  used = 0;
  pending = 0;
  /** What the JVM's own check finds; missing: that metric is not sent. */
  deadlocked: number | undefined;
  /** Not yet exported. */
  spans: TestSpan[] = [];
  served: number[] = [];
  readonly #workers: number;
  readonly #queue: { request: Request; code: Code }[] = [];
  #running: { request: Request; code: Code; isOver: () => boolean }[] = [];
  #threads = IDLE_THREADS;

  constructor(world: World, name: string, language: Language, workers: number) {
    [this.world, this.name, this.language, this.#workers] = [world, name, language, workers];
    this.workload = name.replace(/-[^-]+$/, '');
  }

  accept(route: string, handler: Handler, row: number, from?: Caller): Request {
    const request = new Request(this, route, row, from);
    this.#queue.push({ request, code: handler(request) });
    return request;
  }

  /** Lets each request go on until it has to wait. */
  run(): void {
    for (const next of this.#queue.splice(0, this.#workers - this.#running.length)) {
      next.request.startMs = this.world.nowMs;
      this.#running.push({ ...next, isOver: () => true });
    }
    this.#threads = Math.max(this.#threads, this.#running.length);
    for (const each of this.#running) {
      if (!each.isOver()) continue;
      const step = each.code.next();
      if (!step.done) each.isOver = step.value;
      else {
        each.request.isDone = true;
        each.request.report();
      }
    }
    this.#running = this.#running.filter(({ request }) => !request.isDone);
  }

  /** Ends its process: its connections break, and its transactions are rolled back. */
  kill(): void {
    for (const { request } of [...this.#running, ...this.#queue])
      request.isDone = request.isFailed = true;
    const { rows } = this.world.database;
    for (const [row, holder] of rows) if (holder.pod === this) rows.delete(row);
  }

  exportMetrics(fromMs: number): readonly MetricPoint[] {
    const { name: podUid, served, world } = this;
    const timeMs = world.nowMs;
    const series = (quantity: string, attributes: object) => ({
      claim: { podUid },
      scope: 'pod' as const,
      quantity,
      sender: podUid,
      instance: '',
      attributes: Object.entries(attributes),
    });
    const sum = served.reduce((all, ms) => all + ms / 1_000, 0);
    this.served = [];
    return [
      ...this.#levels().map(([quantity, value, attributes = {}]): MetricPoint => {
        return { kind: 'level', timeMs, value, series: series(quantity, attributes) };
      }),
      {
        kind: 'distribution',
        fromMs,
        timeMs,
        series: series('http.server.request.duration', { 'http.response.status_code': '200' }),
        distribution: { count: served.length, sum, min: null, max: null, buckets: null },
      },
    ];
  }

  #levels(): readonly (readonly [quantity: string, value: number, attributes?: object])[] {
    const active = ['http.server.active_requests', this.#running.length] as const;
    if (this.language === 'python') return [active];
    const pool = [
      ['db.client.connection.count', this.used, { 'db.client.connection.state': 'used' }],
      ['db.client.connection.limit', POOL],
      ['db.client.connection.pending_requests', this.language === 'node' ? 0 : this.pending],
    ] as const;
    if (this.language === 'node') return pool;
    const idle = this.#threads - this.#running.length;
    const threads = { runnable: 6, timed_waiting: 12, waiting: 2 + idle, blocked: 0 };
    for (const { request } of this.#running) threads[request.state] += 1;
    return [
      ...pool,
      ...(this.language === 'java-verbose' ? [active] : []),
      ...Object.entries(threads)
        .filter(([, count]) => count > 0)
        .map(
          ([state, count]) => ['jvm.thread.count', count, { 'jvm.thread.state': state }] as const,
        ),
      ...(this.deadlocked === undefined
        ? []
        : [['jvm.threads.deadlocked', this.deadlocked] as const]),
    ];
  }
}
