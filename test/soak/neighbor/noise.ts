// SPDX-License-Identifier: Apache-2.0
/** The OTLP requests of an unrelated team. Its services, routes, database and outside API have the names of the episode's. */
import type { Export } from '../telemetry/collector.ts';
import { ROUTES } from '../telemetry/histograms.ts';
import { type Attributes, Writer } from '../telemetry/protobuf.ts';

/** Its namespace, and a word in every text of its own, which a quote keeps. */
export const NEIGHBOR = 'wallet';

const KIND = { server: 2, client: 3 } as const;
const BACKENDS: readonly (readonly [name: string, attributes: Attributes])[] = [
  [
    `SELECT ${NEIGHBOR}`,
    { 'db.system.name': 'postgresql', 'server.address': 'postgres.example.com' },
  ],
  ['GET', { 'http.request.method': 'GET', 'server.address': 'payments-api.example.com' }],
];

/** Each is more than the table that it fills has for all namespaces together. */
const FLOOD = { versions: 600, hosts: 9_000, lines: 9_000, series: 24_000, spans: 40_000 } as const;
/** A service has limits of its own, so a flood needs many. */
const SENDERS = 60;

interface SpanShape {
  readonly name: string;
  readonly attributes?: Attributes;
  readonly trace: number;
  /** 0: it is a server span. */
  readonly parent?: number;
  readonly ms?: number;
  readonly isFailed?: boolean;
}

/** A word of letters, since numbers in names and lines are masked. */
const wordOf = (index: number): string =>
  `${NEIGHBOR}${[...index.toString(20)].map((digit) => 'ghijklmnopqrstuvwxyz'[Number.parseInt(digit, 20)]).join('')}`;

const times = (count: number, write: (index: number) => void): void => {
  for (let index = 0; index < count; index += 1) write(index);
};

/** Collects telemetry until it is taken. */
export class Noise {
  readonly #writers = { traces: new Writer(), metrics: new Writer(), logs: new Writer() };
  readonly #exports: Export[] = [];
  /** The ids of the episode's own spans count up from 1. */
  #serial = 2 ** 30;
  readonly #namespace: string;
  nowMs = 0;

  /** @param namespace the one that it claims */
  constructor(namespace = NEIGHBOR) {
    this.#namespace = namespace;
  }

  take(): readonly Export[] {
    this.#flush();
    return this.#exports.splice(0);
  }

  /** A few requests to a pod, each with a call to both backends. */
  serve(service: string, pod: string, isFailed: boolean): void {
    const resource = { 'service.name': service, 'k8s.pod.name': pod };
    const route = ROUTES[0]!;
    this.#from('traces', resource, () =>
      times(5, () => {
        const trace = ++this.#serial;
        const status = { 'http.route': route, 'http.response.status_code': isFailed ? 500 : 200 };
        const ms = isFailed ? 900 : 20;
        const parent = this.#span({
          name: `GET ${route}`,
          attributes: status,
          trace,
          ms: ms + 5,
          isFailed,
        });
        for (const [name, attributes] of BACKENDS)
          this.#span({ name, attributes, trace, parent, ms, isFailed });
      }),
    );
    if (isFailed)
      this.#from('logs', resource, () => this.#line(17, `cannot crack the ${NEIGHBOR}`));
  }

  /** Ids in versions, span names, hosts and log lines. */
  floodNames(): void {
    times(SENDERS, (sender) => {
      const resource = { 'service.name': wordOf(sender) };
      const own = (count: number, write: (word: string, index: number) => void): void =>
        times(count / SENDERS, (index) => write(wordOf(index * SENDERS + sender), index));
      this.#from('traces', resource, () =>
        own(FLOOD.hosts, (word) => {
          const trace = ++this.#serial;
          const parent = this.#span({ name: `GET /${word}`, trace });
          this.#span({
            name: 'GET',
            attributes: { 'server.address': `${word}.example.com` },
            trace,
            parent,
          });
        }),
      );
      this.#from('logs', resource, () =>
        own(FLOOD.lines, (word, index) =>
          this.#line(index % 2 === 0 ? 13 : 17, `${word} ${word}s ${word}ed`),
        ),
      );
      if (sender % 10 === 9) this.#flush();
    });
    times(FLOOD.versions, (index) =>
      this.#from('traces', { 'service.name': NEIGHBOR, 'service.version': wordOf(index) }, () =>
        this.#span({ name: 'GET', trace: ++this.#serial }),
      ),
    );
  }

  /** More spans at once than the diagnosis can follow. */
  floodSpans(): void {
    this.#from('traces', { 'service.name': NEIGHBOR }, () =>
      times(FLOOD.spans, () => this.#span({ name: 'GET', trace: ++this.#serial })),
    );
  }

  /** Ids in an attribute of a metric. */
  floodSeries(): void {
    const writer = this.#writers.metrics;
    const point = (): void => {
      writer.time(3, this.nowMs).fixed64(6, 1);
      writer.attributes(7, { 'db.client.connection.pool.name': wordOf(++this.#serial) });
    };
    const points = (): void => times(FLOOD.series / SENDERS, () => writer.message(1, point));
    times(SENDERS, (sender) =>
      this.#from('metrics', { 'service.name': wordOf(sender) }, () =>
        writer.message(2, () => writer.text(1, 'db.client.connection.max').message(5, points)),
      ),
    );
  }

  #flush(): void {
    for (const signal of ['traces', 'metrics', 'logs'] as const) {
      const { buffer: body } = this.#writers[signal].take();
      if (body.byteLength > 0) this.#exports.push({ signal, body, speaksFor: [NEIGHBOR] });
    }
  }

  #from(signal: Export['signal'], resource: Attributes, write: () => void): void {
    const writer = this.#writers[signal];
    const attributes = { ...resource, 'k8s.namespace.name': this.#namespace };
    writer.message(1, () =>
      writer.message(1, () => writer.attributes(1, attributes)).message(2, write),
    );
  }

  /** @returns its id */
  #span({ name, attributes = {}, trace, parent = 0, ms = 20, isFailed }: SpanShape): number {
    const [writer, id] = [this.#writers.traces, ++this.#serial];
    const startMs = this.nowMs - 1_000 + Math.sign(parent);
    writer.message(2, () => {
      writer.id(1, trace, 16).id(2, id, 8);
      if (parent !== 0) writer.id(4, parent, 8);
      writer.text(5, name).small(6, parent === 0 ? KIND.server : KIND.client);
      writer
        .time(7, startMs)
        .time(8, startMs + ms)
        .attributes(9, attributes);
      if (isFailed) writer.message(15, () => writer.text(2, `no ${NEIGHBOR} left`).small(3, 2));
    });
    return id;
  }

  #line(severity: number, text: string): void {
    const writer = this.#writers.logs;
    writer.message(2, () =>
      writer
        .time(1, this.nowMs)
        .small(2, severity)
        .message(5, () => writer.text(1, text)),
    );
  }
}
