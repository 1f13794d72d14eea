// SPDX-License-Identifier: Apache-2.0
/** A worker in the place of the analysis: decompresses and decodes each request, and counts its items. */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { createEngine } from '../../../src/analysis/engine.ts';
import { Columns } from '../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../src/ingestion/otlp/decode/decode.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { wantedSpanAttributes } from '../../../src/ingestion/otlp/semantics/spans/wanted-attributes.ts';
import { serveExports } from '../../../src/ingestion/otlp/server/analysis-link.ts';
import type {
  ExportJob,
  ReceiverAnswer,
} from '../../../src/ingestion/otlp/server/port-messages.ts';
import type {
  AnalysisCommand,
  AnalysisCounters,
  AnalysisReport,
} from '../../../src/operator/threads/analysis-messages.ts';

/** What it is started with. */
export interface CountingWorkerData {
  readonly limitBytes: number;
  /** True: every attribute becomes a row, not only those that the product wants. */
  readonly isEveryAttribute: boolean;
  /** One 64-bit counter of items. */
  readonly counted: SharedArrayBuffer;
}

/** A worker that gives no sign of life is replaced. */
const BEAT_MS = 1_000;

const COUNTERS: AnalysisCounters = {
  ...createEngine({ detectors: [] }).counters(),
  normaliser: new Normaliser().counters,
  answers: {},
  queuedJobs: 0,
  queuedBytes: 0,
};

const run = (main: MessagePort, data: CountingWorkerData): void => {
  const columns = new Columns();
  if (!data.isEveryAttribute) columns.want(wantedSpanAttributes());
  const counted = new BigUint64Array(data.counted);
  const accept = ({ body, ...job }: ExportJob): Promise<ReceiverAnswer> => {
    const request = { ...job, body: new Uint8Array(body), limitBytes: data.limitBytes };
    const outcome = decodeRequest(request, columns);
    if (outcome.kind !== 'decoded') return Promise.resolve(outcome);
    Atomics.add(counted, 0, BigInt(columns.items));
    return Promise.resolve({ kind: 'accepted' });
  };
  const report = (message: AnalysisReport): void => main.postMessage(message);
  const senders = { unheard: [], hasUnattributed: false };
  setInterval(() => report({ kind: 'beat', counters: COUNTERS, failures: [], senders }), BEAT_MS);
  main.on('message', (command: AnalysisCommand) => {
    if (command.kind === 'start') report({ kind: 'ready' });
    else if (command.kind === 'receiver') serveExports(command.port, accept);
    else if (command.kind === 'stop') process.exit(0);
  });
};

if (parentPort !== null) run(parentPort, workerData as CountingWorkerData);
