// SPDX-License-Identifier: Apache-2.0
/** Resident memory of the whole product where senders ask for more than it takes, and what they are told. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_STORE_LIMITS } from '../../../src/analysis/windows/window-store.ts';
import { processMemoryBytes } from '../../../src/operator/threads/telemetry-memory.ts';
import { type Contender, startOurs } from './contender.ts';
import { sendLoad, successes, writeBodies } from './load.ts';
import { residentMemory } from './process-figures.ts';
import type { Row } from './rows.ts';
import type { Setting } from './setting.ts';
import { traceBodies } from './trace-bodies.ts';

const MIB = 2 ** 20;
/** What the configuration's defaults may come to need: the memory limit that the chart asks for. */
const BOUND_MIB =
  processMemoryBytes({
    bodyBytes: 64 * MIB,
    budgetBytes: 128 * MIB,
    store: DEFAULT_STORE_LIMITS,
  }) / MIB;
const UNAVAILABLE = '14';
const OVERLOAD = 10;
/** Spans of a large batch; compressed, so that the sender is cheap and the receiver is not. */
const LARGE_SPANS = 4_096;
const CONNECTIONS = 10_000;
const DISTINCT_VALUES = 1_000_000;

const memoryRow = (id: string, { pid }: Contender): Row => ({
  id: `ingest.memory.${id}`,
  value: residentMemory(pid).peakBytes / MIB,
  unit: 'MiB resident',
  goal: Math.round(BOUND_MIB),
  better: 'lower',
});

const withProduct = async <T>(
  { program, watchdog, nodeFlags }: Setting,
  connections: number,
  work: (server: Contender) => Promise<T>,
): Promise<T> => {
  const server = await startOurs({ variant: 'product', program, watchdog, nodeFlags, connections });
  try {
    return await work(server);
  } finally {
    await server.stop();
  }
};

/** Ten times what is taken: what is refused must say when to come back, and be told apart from a fault. */
const overload = async (setting: Setting): Promise<Row> =>
  withProduct(setting, 1_024, async (server) => {
    const { print, progress, binaries, watchdog, isQuick } = setting;
    progress('memory: overload');
    const bodies = writeBodies(
      join(watchdog.folder, 'large'),
      traceBodies({ bodies: 6, spans: LARGE_SPANS }),
      { isGzip: true },
    );
    const load = {
      binary: binaries.load,
      port: server.ports.grpc,
      protocol: 'grpc',
      encoding: 'gzip',
      bodies,
      isNice: true,
    } as const;
    await sendLoad({ ...load, requests: 50 });
    const taken = await sendLoad({ ...load, seconds: isQuick ? 3 : 10 });
    const rate = successes(taken) / taken.seconds;
    const seconds = isQuick ? 6 : 30;
    const flood = await sendLoad({
      ...load,
      seconds,
      rate: OVERLOAD * rate,
      connections: 16,
      streams: 100,
    });
    const row = memoryRow('overload', server);
    const refused = flood.statuses[UNAVAILABLE] ?? 0;
    const offered = flood.requests + flood.skipped;
    print(
      `\noverload: ${rate.toFixed(0)} requests/s of ${LARGE_SPANS} spans are taken; ` +
        `${(offered / seconds).toFixed(0)}/s are offered, of these ${flood.skipped} not begun in time`,
    );
    print(
      `  accepted ${successes(flood)}, refused ${refused} (UNAVAILABLE), ` +
        `told when to come back ${flood.retryHints[UNAVAILABLE] ?? 0}; ` +
        `p99 of the answers ${flood.p99Ms.toFixed(0)} ms`,
    );
    if (successes(flood) + refused !== flood.requests) {
      throw new Error(`overload was answered by other statuses: ${JSON.stringify(flood)}`);
    }
    if (refused === 0 || flood.retryHints[UNAVAILABLE] !== refused) {
      throw new Error(`overload was not refused as it must be: ${JSON.stringify(flood)}`);
    }
    // What waited is done, and then the next request is taken as if nothing had been.
    await sleep(1_000);
    const after = await sendLoad({ ...load, requests: 10, connections: 1, streams: 1 });
    if (successes(after) !== 10) throw new Error('the server did not recover from the overload');
    return row;
  });

interface Held {
  readonly tried: number;
  readonly answered: number;
  readonly still: number;
}

/** Opens many connections; those beyond the limit are closed, the others are answered. */
const connections = async (setting: Setting, limit: number): Promise<Row> =>
  withProduct(setting, limit, async (server) => {
    setting.progress(`memory: ${CONNECTIONS} connections, limit ${limit}`);
    const args = [`-target=127.0.0.1:${server.ports.grpc}`, `-count=${CONNECTIONS}`];
    const child = spawn('nice', ['-n', '10', setting.binaries.load, 'connections', ...args], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const read = async () => JSON.parse(String((await lines.next()).value)) as Held;
    try {
      const opened = await read();
      const row = memoryRow(`connections-${limit}`, server);
      child.stdin.write('\n');
      const { still } = await read();
      setting.print(
        `\n${CONNECTIONS} connections, limit ${limit}: ${opened.answered} were answered and held, ` +
          `the others closed; at the end ${still} of them were answered again`,
      );
      const due = Math.min(limit, CONNECTIONS);
      if (opened.answered !== due || still !== due) {
        throw new Error(`${due} connections should have been answered: ${JSON.stringify(opened)}`);
      }
      return row;
    } finally {
      child.stdin.end();
      child.kill();
    }
  });

/** A million values of attributes that are read, each once. */
const cardinality = async (setting: Setting): Promise<Row> =>
  withProduct(setting, 1_024, async (server) => {
    setting.progress('memory: distinct values');
    const all = traceBodies({ isUnique: true });
    const bodies = writeBodies(join(setting.watchdog.folder, 'unique'), all, { isRenewed: true });
    const perBody = all.reduce(
      (sum, each) => sum + each.toString('latin1').split('#0').length - 1,
      0,
    );
    const requests = Math.ceil((DISTINCT_VALUES * all.length) / perBody);
    const sent = await sendLoad({
      binary: setting.binaries.load,
      port: server.ports.grpc,
      protocol: 'grpc',
      bodies,
      requests,
    });
    const row = memoryRow('distinct-values', server);
    if (successes(sent) !== requests) {
      throw new Error(`distinct values were not accepted: ${JSON.stringify(sent)}`);
    }
    setting.print(
      `\n${DISTINCT_VALUES} distinct values of names, routes, addresses and query summaries in ${requests} ` +
        `requests: all accepted, ${sent.rejected} spans rejected`,
    );
    return row;
  });

/** Runs the three, one after the other, each on a server of its own. */
export const benchMemory = async (setting: Setting): Promise<readonly Row[]> => [
  await overload(setting),
  await connections(setting, 1_024),
  await connections(setting, CONNECTIONS),
  await cardinality(setting),
];
