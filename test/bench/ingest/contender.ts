// SPDX-License-Identifier: Apache-2.0
/** The servers that are compared, each a process of its own. */

import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { MALLOC_ENV } from '../../../tools/image/operator-image.ts';
import { parseFigures } from '../../rig/collector/figures.ts';
import { freePort } from '../../rig/control-plane/ports.ts';
import type { Watchdog } from '../../rig/control-plane/watchdog.ts';
import { recommendedTriggers } from './recommended.ts';

const START_TRIES = 300;
const TRY_MS = 100;

/** What a server of ours is: see `server-process.ts`. */
export type Variant = 'product' | 'concurrency' | 'recommended' | 'wanted' | 'all';

/** A server under load. */
export interface Contender {
  readonly name: string;
  readonly pid: number;
  readonly ports: { readonly grpc: number; readonly http: number };
  /** Items (spans or points) that it has counted itself so far. */
  items(): Promise<number>;
  /** Everything it counts; empty for those of others. */
  counters(): Promise<Readonly<Record<string, number>>>;
  stop(): Promise<void>;
}

/** Asks a process by a line and reads its answer, one line, in order. */
class Dialogue {
  readonly child: ChildProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #reader: Interface;
  readonly #watchdog: Watchdog;
  readonly #ended: Promise<unknown>;

  constructor(
    command: readonly string[],
    watchdog: Watchdog,
    env: Readonly<Record<string, string>> = {},
  ) {
    const [program = '', ...args] = command;
    this.#watchdog = watchdog;
    this.child = spawn(program, args, {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: { ...process.env, ...watchdog.environment, ...env },
      detached: true,
    });
    if (this.child.pid !== undefined) watchdog.add(this.child.pid);
    this.#ended = new Promise((resolve) => this.child.once('exit', resolve));
    this.child.stdin?.on('error', () => undefined);
    this.#reader = createInterface({ input: this.child.stdout as NodeJS.ReadableStream });
    this.#lines = this.#reader[Symbol.asyncIterator]();
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  async read(): Promise<string> {
    for (;;) {
      const { value, done } = await this.#lines.next();
      if (done) throw new Error('the process has ended');
      // V8 writes what `--trace-gc` and its like ask for to the same stream.
      if (!value.startsWith('[')) return value;
      process.stderr.write(`${value}\n`);
    }
  }

  ask(line = ''): Promise<string> {
    this.child.stdin?.write(`${line}\n`);
    return this.read();
  }

  async end(): Promise<void> {
    this.child.stdin?.end('end\n');
    await this.#ended;
    this.#watchdog.remove(this.pid);
    this.#reader.close();
  }
}

/** How a server of ours is started. */
export interface OursOptions {
  readonly variant: Variant;
  /** Folder of `buildProgram`. */
  readonly program: string;
  readonly watchdog: Watchdog;
  /** Flags of Node, for example `--cpu-prof`. */
  readonly nodeFlags?: readonly string[];
  /** Most connections of each server; the product's default when missing. */
  readonly connections?: number;
}

/** Starts a server of ours. */
export const startOurs = async (options: OursOptions): Promise<Contender> => {
  const { variant, program, watchdog, nodeFlags = [], connections = 1_024 } = options;
  const flags = [`--variant=${variant}`, `--connections=${connections}`];
  if (variant === 'recommended') flags.push(`--triggers=${JSON.stringify(recommendedTriggers())}`);
  const server = join(program, 'server-process.mjs');
  const dialogue = new Dialogue(
    [process.execPath, ...nodeFlags, server, ...flags],
    watchdog,
    MALLOC_ENV,
  );
  const ports = JSON.parse(await dialogue.read()) as Contender['ports'];
  const counters = async () => JSON.parse(await dialogue.ask()) as Record<string, number>;
  return {
    name: `ours, ${variant}`,
    pid: dialogue.pid,
    ports,
    counters,
    items: () =>
      variant === 'wanted' || variant === 'all' ? counted(counters) : settledSpans(counters),
    stop: () => dialogue.end(),
  };
};

const counted = async (counters: Contender['counters']): Promise<number> =>
  (await counters())['counted'] ?? 0;

/** The worker reports once a second: asks until two reports agree, and not before one has counted anything. */
const settledSpans = async (counters: Contender['counters']): Promise<number> => {
  let before = -1;
  for (;;) {
    const now = (await counters())['analysis.normaliser.spans'] ?? 0;
    if (now === before && now > 0) return now;
    before = now;
    await sleep(1_200);
  }
};

/** Starts the Collector's OTLP receiver before a consumer that counts. */
export const startGoReceiver = async (
  binary: string,
  processors: number,
  watchdog: Watchdog,
): Promise<Contender> => {
  const ports = { grpc: await freePort(), http: await freePort() };
  const addresses = [`-grpc=127.0.0.1:${ports.grpc}`, `-http=127.0.0.1:${ports.http}`];
  const dialogue = new Dialogue([binary, 'receive', ...addresses], watchdog, {
    GOMAXPROCS: String(processors),
  });
  await dialogue.read();
  return {
    name: `Go otlpreceiver, ${processors} P`,
    pid: dialogue.pid,
    ports,
    items: async () => Number(await dialogue.ask()),
    counters: () => Promise.resolve({}),
    stop: () => dialogue.end(),
  };
};

const collectorConfig = (ports: Contender['ports'], telemetry: number) => ({
  receivers: { otlp: { protocols: { grpc: { endpoint: `127.0.0.1:${ports.grpc}` } } } },
  // As they are when a user only names them, but that the graph's store holds what it is sent.
  connectors: { spanmetrics: {}, servicegraph: { store: { ttl: '10s', max_items: 100_000 } } },
  exporters: { nop: {} },
  service: {
    pipelines: {
      traces: { receivers: ['otlp'], exporters: ['spanmetrics', 'servicegraph'] },
      metrics: { receivers: ['spanmetrics', 'servicegraph'], exporters: ['nop'] },
    },
    telemetry: {
      logs: { level: 'error' },
      metrics: {
        level: 'basic',
        readers: [{ pull: { exporter: { prometheus: { host: '127.0.0.1', port: telemetry } } } }],
      },
    },
  },
});

const figure = async (port: number, name: string): Promise<number> => {
  const reply = await fetch(`http://127.0.0.1:${port}/metrics`, {
    headers: { connection: 'close' },
  });
  return parseFigures(await reply.text()).sum(name);
};

/** Starts a Collector: otlp to spanmetrics and servicegraph, and their metrics to nowhere. */
export const startConnectors = async (
  binary: string,
  processors: number,
  watchdog: Watchdog,
): Promise<Contender> => {
  const ports = { grpc: await freePort(), http: 0 };
  const telemetry = await freePort();
  const file = join(watchdog.folder, `collector-${processors}.yaml`);
  writeFileSync(file, JSON.stringify(collectorConfig(ports, telemetry)));
  const env = { GOMAXPROCS: String(processors) };
  const dialogue = new Dialogue([binary, `--config=file:${file}`], watchdog, env);
  const items = () => figure(telemetry, 'otelcol_receiver_accepted_spans');
  for (let tries = 0; ; tries += 1) {
    const isUp = await figure(telemetry, 'otelcol_process_uptime').catch(() => 0);
    if (isUp > 0) break;
    if (tries === START_TRIES) throw new Error('the Collector does not start');
    await sleep(TRY_MS);
  }
  return {
    name: `Collector with connectors, ${processors} P`,
    pid: dialogue.pid,
    ports,
    items,
    counters: () => Promise.resolve({}),
    stop: async () => {
      dialogue.child.kill('SIGTERM');
      await dialogue.end();
    },
  };
};
