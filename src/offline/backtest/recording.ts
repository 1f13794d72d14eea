// SPDX-License-Identifier: Apache-2.0
/**
 * Recorded telemetry, in any number of files. They are read twice and never held: first for the time of each request
 * and for the pods that speak, then in the order of those times.
 *
 * A file does not say when a request came. It is taken to have come with its newest item.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  CLUSTER_LABELS,
  type ClusterLabels,
  differingLabel,
} from '../../base/domain/telemetry/cluster-labels.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { SignalKind } from '../../base/domain/telemetry/telemetry.ts';
import { Columns } from '../../ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../ingestion/otlp/decode/decode.ts';
import { decompress } from '../../ingestion/otlp/decode/decompress.ts';
import { readSource } from '../../ingestion/otlp/semantics/identity-claim.ts';
import type { ExportJob } from '../../ingestion/otlp/server/port-messages.ts';
import { MAX_REQUEST_BYTES, type Stored, storedRequests } from './exporter-file.ts';
import type { Life } from './lives.ts';

/** Where some telemetry of a pod comes from. */
export interface HeardOrigin {
  /** Of series from Prometheus; empty for OTLP. */
  readonly exporter: string;
  readonly labels: ClusterLabels;
}

/** A pod that telemetry names. */
export interface Heard {
  readonly namespace: string;
  readonly name: string;
  /** Empty: not told. */
  readonly uid: string;
  /** Times of the first and the last request that name it. */
  firstMs: UnixMs;
  lastMs: UnixMs;
  requests: number;
  /** The first service, and the containers, that its telemetry names. */
  service?: string;
  containers?: string[];
  origins?: HeardOrigin[];
}

type Form = Pick<ExportJob, 'signal' | 'contentType' | 'isPolled'>;

interface SurveyedFile {
  readonly path: string;
  /** Of each request; `null`: it is passed over. */
  readonly forms: readonly (Form | null)[];
  /** When each of the others came. */
  readonly timesMs: readonly UnixMs[];
}

/** What the first reading found. */
export interface Recording {
  readonly files: readonly SurveyedFile[];
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** Spans, data points and log records. */
  readonly items: Readonly<Record<SignalKind, number>>;
  readonly pods: readonly Heard[];
  /** What was left out, and why. */
  readonly notes: readonly string[];
}

const FORMS = [
  { signal: 'traces', contentType: 'json', key: /"resource_?spans"/i },
  { signal: 'metrics', contentType: 'json', key: /"resource_?metrics"/i },
  { signal: 'logs', contentType: 'json', key: /"resource_?logs"/i },
] as const;
/** Protobuf does not say which signal it is: the one as which it has items with times. */
const BINARY_FORMS = FORMS.map(({ signal }): Form => ({ signal, contentType: 'protobuf' }));

const MAX_CONTAINERS = 16;
const MAX_ORIGINS = 16;

const noteOrigin = (pod: Heard, { polled: exporter = '', cluster }: IdentityClaim): void => {
  // Over OTLP, only some senders of a pod may name its cluster.
  if (exporter === '' && cluster === undefined) return;
  const [{ origins = [] }, labels = {}] = [pod, cluster];
  const isKnown = origins.some(
    (each) => each.exporter === exporter && !differingLabel(each.labels, labels, CLUSTER_LABELS),
  );
  if (!isKnown && origins.length < MAX_ORIGINS) pod.origins = [...origins, { exporter, labels }];
};

/** Requests on either side by which a wrong clock is known, and by how much it must differ from them. */
const [NEIGHBOURS, SKEW_MS] = [7, 60_000];

const newestOf = ({ spans, points, logs }: Columns): UnixMs => {
  let newest = 0;
  for (const [{ rows }, high, low] of [
    [spans, spans.endHi, spans.endLo],
    [points, points.timeHi, points.timeLo],
    [logs, logs.timeHi, logs.timeLo],
    [logs, logs.observedHi, logs.observedLo],
  ] as const) {
    for (let row = 0; row < rows; row += 1) {
      newest = Math.max(newest, (high[row] ?? 0) * 2 ** 32 + (low[row] ?? 0));
    }
  }
  return Math.ceil(newest / 1e6);
};

/** Decodes a request into the columns. @returns its form, or what is wrong with it */
const recognise = ({ bytes, encoding }: Stored, columns: Columns): Form | string => {
  const plain = decompress(bytes, encoding, MAX_REQUEST_BYTES);
  if (plain.kind !== 'bytes') return 'it cannot be decompressed';
  const head = Buffer.from(plain.bytes.subarray(0, 256)).toString('latin1');
  const named = FORMS.find(({ key }) => key.test(head));
  for (const form of named === undefined ? BINARY_FORMS : [named]) {
    const request = { ...form, body: plain.bytes, encoding: '', limitBytes: MAX_REQUEST_BYTES };
    const outcome = decodeRequest(request, columns);
    if (outcome.kind === 'decoded' && newestOf(columns) > 0) return form;
    if (form === named)
      return 'message' in outcome ? outcome.message : 'nothing in it has a timestamp';
  }
  return 'it has no resourceSpans, resourceMetrics or resourceLogs';
};

/** What was read from Prometheus is replayed as polled. Each of its resources names its exporter. */
const withOrigin = (form: Form, columns: Columns): Form =>
  readSource(columns, 0, 'polled').claim.polled === undefined ? form : { ...form, isPolled: true };

/** A file is in the order of arrival: one sender with a wrong clock must not set ours. */
const arrivals = (claimedMs: readonly UnixMs[]): readonly UnixMs[] =>
  claimedMs.map((ownMs, index) => {
    const reach = Math.max(1, Math.min(NEIGHBOURS, index, claimedMs.length - 1 - index));
    const around = claimedMs.slice(Math.max(0, index - reach), index + reach + 1);
    const usualMs = around.sort((a, b) => a - b)[Math.min(index, reach)] ?? ownMs;
    return Math.abs(ownMs - usualMs) > SKEW_MS ? usualMs : ownMs;
  });

const countLate = (timesMs: readonly UnixMs[]): number => {
  let nowMs = 0;
  return timesMs.filter((timeMs) => {
    nowMs = Math.max(nowMs, timeMs);
    return timeMs < nowMs - SKEW_MS;
  }).length;
};

class Survey {
  readonly items = { traces: 0, metrics: 0, logs: 0 };
  readonly pods = new Map<string, Heard>();
  readonly notes: string[] = [];
  readonly #columns = new Columns();

  async read(path: string, progress: (text: string) => void): Promise<SurveyedFile> {
    const forms: (Form | null)[] = [];
    const claimedMs: UnixMs[] = [];
    let fault: string | undefined;
    try {
      for await (const stored of storedRequests(path)) {
        const form = recognise(stored, this.#columns);
        forms.push(typeof form === 'string' ? null : withOrigin(form, this.#columns));
        if (typeof form === 'string') fault ??= `number ${forms.length}: ${form}`;
        else claimedMs.push(this.#take(form));
        progress(`reading ${path}: ${forms.length} requests`);
      }
    } catch (error) {
      this.notes.push(`${path} is read up to request ${forms.length}: ${(error as Error).message}`);
    }
    const timesMs = arrivals(claimedMs);
    const [unread, late] = [forms.length - timesMs.length, countLate(timesMs)];
    if (unread > 0) {
      this.notes.push(`${path}: ${unread} of ${forms.length} requests were skipped; ${fault}`);
    }
    if (late > 0) {
      this.notes.push(
        `${path}: ${late} requests are out of order and arrive too late. If the file was concatenated from several, pass their directory instead`,
      );
    }
    return { path, forms, timesMs };
  }

  #take({ signal }: Form): UnixMs {
    const columns = this.#columns;
    const atMs = newestOf(columns);
    this.items[signal] += columns.items;
    const speaking = new Set<Heard>();
    for (let row = 0; row < columns.resources.rows; row += 1) {
      const { claim } = readSource(columns, row, 'polled');
      const {
        namespace = '',
        podName: name = '',
        podUid: uid = '',
        serviceName,
        container,
      } = claim;
      if (name === '' && uid === '') continue;
      const key = `${namespace}/${name}/${uid}`;
      const first = { namespace, name, uid, firstMs: atMs, lastMs: atMs, requests: 0 };
      const pod = this.pods.getOrInsert(key, first);
      if (serviceName !== undefined) pod.service ??= serviceName;
      if (container !== undefined && !pod.containers?.includes(container))
        pod.containers = [...(pod.containers ?? []), container].slice(0, MAX_CONTAINERS);
      noteOrigin(pod, claim);
      speaking.add(pod);
    }
    for (const pod of speaking) {
      pod.firstMs = Math.min(pod.firstMs, atMs);
      pod.lastMs = Math.max(pod.lastMs, atMs);
      pod.requests += 1;
    }
    return atMs;
  }
}

/** Reads the files for the first time. Those without a usable request are not among `files`. */
export const surveyRecording = async (
  paths: readonly string[],
  progress: (text: string) => void,
): Promise<Recording> => {
  const survey = new Survey();
  const files: SurveyedFile[] = [];
  for (const path of paths) files.push(await survey.read(path, progress));
  const timesMs = files.flatMap((file) => file.timesMs);
  return {
    files: files.filter((file) => file.timesMs.length > 0),
    fromMs: timesMs.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
    toMs: timesMs.reduce((a, b) => Math.max(a, b), 0),
    items: survey.items,
    pods: [...survey.pods.values()],
    notes: survey.notes,
  };
};

/** The last change of a watch needs this long to open an Incident. */
const AFTER_WATCH_MS = 30_000;

/** Returns a recording without telemetry, for the time that a watch covers; `null`: no object has two versions. */
export const recordingOfWatch = (lives: readonly Life[]): Recording | null => {
  const timesMs = lives
    .filter(({ later }) => later.length > 0)
    .flatMap(({ first, later }) => [first, ...later].map(({ atMs }) => atMs));
  if (timesMs.length === 0) return null;
  return {
    files: [],
    pods: [],
    items: { traces: 0, metrics: 0, logs: 0 },
    fromMs: timesMs.reduce((a, b) => Math.min(a, b)),
    toMs: timesMs.reduce((a, b) => Math.max(a, b)) + AFTER_WATCH_MS,
    notes: ['Without --otlp, only what the API server shows is evaluated'],
  };
};

async function* jobsOf({ path, forms, timesMs }: SurveyedFile): AsyncGenerator<ExportJob> {
  let [read, given] = [0, 0];
  for await (const { bytes, encoding } of storedRequests(path)) {
    const form = forms[read++];
    if (!form) continue;
    const receivedAtMs = timesMs[given++] ?? 0;
    // A recording has no sender, and a Collector made it.
    yield { ...form, encoding, body: new Uint8Array(bytes).buffer, receivedAtMs, speaksFor: '*' };
  }
}

/** Gives the requests of all files as they came. A file is open only while it is its turn. */
export async function* requestsOf({ files }: Recording): AsyncGenerator<ExportJob> {
  const open = new Set(files.map((file) => ({ file, jobs: jobsOf(file), next: 0 })));
  const dueMs = ({ file, next }: { file: SurveyedFile; next: number }) => file.timesMs[next] ?? 0;
  while (open.size > 0) {
    const first = [...open].reduce((a, b) => (dueMs(b) < dueMs(a) ? b : a));
    const { done, value } = await first.jobs.next();
    if (!done) yield value;
    first.next += 1;
    // What a running Collector has added since the first reading is left.
    if (first.next < first.file.timesMs.length) continue;
    open.delete(first);
    await first.jobs.return(undefined);
  }
}
